/** On a cluster, too, the number of instances follows users and requests. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Status } from '../../src/controller/status.ts';
import { RESOURCE_TYPES, type KubeObject } from '../../src/platform/kubernetes/api/kube-object.ts';
import type { AppObject } from '../../src/platform/kubernetes/observe/kinds.ts';
import { until } from '../cluster/until.ts';
import { askAs, Load } from '../routing/load.ts';
import { startHoldfast, type Holdfast, type TestNamespace } from './support/holdfast.ts';

/** On a machine that is busy with something else too; ms. */
const WITHIN = 240_000;
const NAME = 'notes';

const service = { image: 'localhost/notes:1', health: { ready: '/ready' }, stop: '1s' };
const key = { header: 'x-user' };
const SPEC = {
  name: NAME,
  services: {
    notes: { ...service, stateful: { key, handoff: true }, instances: { min: 1, max: 2, sessions: 10 } },
    shelf: { ...service, stateful: { key }, instances: { min: 1, max: 2, sessions: 10 } },
    web: { ...service, instances: { min: 1, max: 2, requests: 1 } },
  },
  routes: { '/': NAME, '/shelf': 'shelf', '/ready': 'web' },
};

describe('instances that follow the load of a cluster', () => {
  const resources = new AsyncDisposableStack();
  let holdfast: Holdfast;
  let space: TestNamespace;
  before(async () => {
    holdfast = resources.use(await startHoldfast());
    space = resources.use(await holdfast.namespace('scaling'));
  });
  after(() => resources.disposeAsync());

  const ready = async (): Promise<(number | undefined)[]> => {
    const ref = { namespace: space.name, name: NAME };
    const app = await holdfast.client.get<AppObject>(RESOURCE_TYPES.App, ref);
    return ((app?.status as Status | undefined)?.services ?? []).map((service) => service.ready);
  };

  it('more users and more requests than the instances are to have bring more instances', async (t) => {
    const metadata = { namespace: space.name, name: NAME };
    await holdfast.client.apply({
      apiVersion: 'holdfast.dev/v1alpha1',
      kind: 'App',
      metadata,
      spec: SPEC,
    } as KubeObject);
    await until('one of each is ready', WITHIN, async () => String(await ready()) === '1,1,1');
    type Service = KubeObject & { readonly spec: { readonly clusterIP: string } };
    const ref = { namespace: space.name, name: `${NAME}-router` };
    const { spec } = (await holdfast.client.get<Service>(RESOURCE_TYPES.Service, ref)) ?? assert.fail();
    const host = spec.clusterIP;
    const began = performance.now();
    for (const user of Array.from({ length: 15 }, (_, index) => `user-${index}`)) {
      const { status } = await askAs(80, user, { host, path: '/append?n=1', method: 'POST' });
      assert.equal(status, 200);
      await askAs(80, user, { host, path: '/shelf' });
    }
    const load = new Load(80, ['anybody'], { host, path: '/ready' });
    try {
      await until('there are two of each', WITHIN, async () => String(await ready()) === '2,2,2');
      t.diagnostic(`all three new instances were ready after ${Math.round(performance.now() - began)} ms`);
    } finally {
      await load.end();
    }
    assert.deepEqual(load.failures, []);
  });

  it('instances whose application is removed do not wait for somebody who takes their sessions over', async () => {
    const app = { namespace: space.name, name: NAME };
    await holdfast.client.remove(RESOURCE_TYPES.App, app);
    await until('no instance is left', WITHIN, async () => {
      const { items } = await holdfast.client.list(RESOURCE_TYPES.Pod, { namespace: space.name });
      return items.length === 0;
    });
  });
});
