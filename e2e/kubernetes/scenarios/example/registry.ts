/** Every image comes from a registry that wants a login: the file names the Secret with it once, for all pods. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { exampleSpec } from '@holdfast/kubernetes/testing/charts/ci-values';
import { Community } from '../../support/community.ts';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import type { Registry } from '../../support/registry.ts';
import { isReady } from '../../support/test-app.ts';
import { privateRegistry, PULL_SECRET, storeLogin } from './installations.ts';

const REACTION = 60_000;
const TIMEOUT = '--timeout=240s';

interface Values {
  readonly services: Record<'login' | 'community', { image: string }>;
  readonly migrations: { image: string };
  readonly imagePullSecrets?: readonly object[];
}

export function registry(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let registry: Registry;
  let app: Community;
  before(async () => {
    holdfast = await sharedHoldfast.get();
    registry = await privateRegistry.get();
    app = resources.use(await Community.in(holdfast, 'registry'));
    await storeLogin(holdfast, registry, app.namespace);
  });

  const values = (): object => {
    const spec = exampleSpec() as unknown as Values;
    const image = (name: string): string => `${registry.host}/${name}:1`;
    for (const name of ['login', 'community'] as const) spec.services[name].image = image(name);
    spec.migrations.image = image('migrations');
    return {
      ...spec,
      global: { holdfast: { image: { repository: `${registry.host}/holdfast`, tag: '1' } } },
    };
  };
  const helm = async (verb: string, given: object, ...args: readonly string[]): Promise<string> => {
    const where = ['shop', 'charts/app', `--namespace=${app.namespace}`, TIMEOUT];
    const { code, output } = await holdfast.helm('helm4', [verb, ...where, ...args], given);
    assert.equal(code, 0, output);
    return output;
  };

  it('names the image whose pull is denied while the file has no pull secret', async () => {
    await helm('install', { ...values(), global: { holdfast: { waitSeconds: 0 } } });
    await app.until('it is told', REACTION, async () =>
      /database: .*ImagePull.*401 Unauthorized/s.test((await app.condition('Ready'))?.message ?? ''),
    );
  });

  it('becomes Ready once it has one, and the wait and test pods run too', async () => {
    await helm('upgrade', { ...values(), imagePullSecrets: [{ name: PULL_SECRET }] }, '--wait');
    const { code, output } = await holdfast.helm('helm4', [
      'test',
      'shop',
      `--namespace=${app.namespace}`,
      TIMEOUT,
    ]);
    assert.equal(code, 0, output);
    for (const part of ['login', 'community', 'database', 'router', 'ledger'])
      assert.ok((await app.pods(part)).some(isReady), `${part} is ready`);
    const { items } = await holdfast.client.list(RESOURCE_TYPES.Pod, { namespace: app.namespace });
    for (const { metadata, ...pod } of items)
      for (const [, image = ''] of JSON.stringify(pod).matchAll(/"image":"([^"]+)"/g))
        assert.ok(image.startsWith(registry.host), `${metadata.name}: ${image}`);
  });
}
