/** On a cluster, too, the number of instances follows users and requests. */
import assert from 'node:assert/strict';
import { before, it } from 'node:test';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { routerStates, tokenSecret, type Secret } from '@holdfast/kubernetes/testing';
import { until } from '@holdfast/testing/until';
import { askAs } from '@holdfast/router/testing/load';
import type { Holdfast } from '../../support/holdfast.ts';
import { sharedHoldfast } from '../../support/journey.ts';
import { TestApp } from '../../support/test-app.ts';

/** A timeout for a busy machine, in ms. */
const WITHIN = 240_000;
const NAME = 'notes';

const service = { image: 'localhost/notes:1', health: { ready: '/ready' }, stop: '1s' };
const key = { header: 'x-user' };
const SPEC = {
  services: {
    notes: { ...service, stateful: { key, handoff: true }, instances: { min: 1, max: 2, sessions: 10 } },
    shelf: { ...service, stateful: { key }, instances: { min: 1, max: 2, sessions: 10 } },
    web: { ...service, instances: { min: 1, max: 2, requests: 1 } },
  },
  routes: { '/': NAME, '/shelf': 'shelf', '/ready': 'web' },
};

const LOADS = {
  notes: { signal: 'sessions that are handed over', path: '/append?n=1' },
  shelf: { signal: 'sessions that are pinned', path: '/shelf' },
  web: { signal: 'requests', path: '/ready' },
};

export function scalingByLoad(resources: AsyncDisposableStack): void {
  let holdfast: Holdfast;
  let app: TestApp;
  let host: string;
  before(async () => {
    holdfast = await sharedHoldfast.get();
    app = resources.use(new TestApp(holdfast, await holdfast.namespace('scaling'), NAME));
    await app.applySpec(SPEC);
    await app.ready();
    assert.deepEqual(
      (await app.state()).services?.map(({ ready }) => ready),
      [1, 1, 1],
    );
    host = new URL(await app.url()).hostname;
  });

  /** @returns how to ask the routers how many instances of a service have had a request */
  async function serving(service: string): Promise<() => Promise<number>> {
    const secret = await app.get<Secret>(RESOURCE_TYPES.Secret, tokenSecret(NAME));
    const routers = await app.pods('router');
    return async () => {
      const states = await Promise.all(routers.map((router) => routerStates(routers, secret).state(router)));
      const servers = states.flatMap((state) => state?.services[service]?.servers ?? []);
      return new Set(servers.filter(({ served = 0 }) => served > 0).map(({ name }) => name)).size;
    };
  }

  for (const [service, { signal, path }] of Object.entries(LOADS))
    it(`scaling by ${signal} adds an instance that serves`, async (t) => {
      const count = await serving(service);
      const failures: string[] = [];
      let users = 0;
      const newcomer = async (): Promise<void> => {
        const { status, body } = await askAs(80, `user-${(users += 1)}`, { host, path, method: 'POST' });
        if (status >= 300) failures.push(`${status} ${body}`);
      };
      const began = performance.now();
      await Promise.all(Array.from({ length: 30 }, newcomer));
      await until('the new instance has had a request', WITHIN, async () => {
        // Those who have a session may stay where it is.
        await Promise.all(Array.from({ length: 4 }, newcomer));
        return (await count()) === 2;
      });
      t.diagnostic(`after ${Math.round(performance.now() - began)} ms`);
      assert.deepEqual(failures, []);
    });

  const untilNoPods = (): Promise<void> =>
    until('no instance is left', WITHIN, async () => (await app.pods()).length === 0);

  it('instances of a deleted application do not wait for a handoff target', async () => {
    await holdfast.client.remove(RESOURCE_TYPES.App, { namespace: app.namespace, name: NAME });
    await untilNoPods();
  });

  it('neither do those of a deleted namespace, which outlives its pods', async () => {
    const services = { notes: { ...SPEC.services.notes, instances: { min: 2 } } };
    await app.applySpec({ services, routes: { '/': NAME } });
    await app.ready();
    await holdfast.client.remove(RESOURCE_TYPES.Namespace, { name: app.namespace });
    await untilNoPods();
  });
}
