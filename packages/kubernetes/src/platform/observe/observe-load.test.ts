import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { InstanceObservation } from '@holdfast/engine/platform';
import { LoadSampler } from '@holdfast/engine/watchers';
import type { RouterState } from '../routers/router-state.ts';
import { appFromData } from '@holdfast/spec/parse';
import { sampleInstance } from '@holdfast/engine/testing/sample-observations';
import type { Pod } from './kinds.ts';
import { observeLoad } from './observe-load.ts';

const stateful = { key: { header: 'x-user' } };
const app = appFromData({
  name: 'shop',
  services: {
    login: { image: 'l', stateful, instances: { sessions: 100 } },
    cart: { image: 'c', stateful: { ...stateful, handoff: true }, instances: { sessions: 100 } },
    web: { image: 'w', instances: { requests: 50 } },
    plain: { image: 'p' },
  },
  routes: { '/login': 'login', '/cart': 'cart', '/plain': 'plain', '/': 'web' },
});

const instance = (id: string, more: object = {}): InstanceObservation =>
  sampleInstance(id, { incarnation: `life of ${id}`, ...more });
const instances = [
  instance('login-a'),
  instance('cart-a', { session: { isSilent: false, answer: { sessions: 7 } } }),
  instance('web-a'),
  instance('web-b', { state: 'starting' }),
  instance('plain-a'),
];
const routers = ['r1', 'r2'].map((name) => ({ metadata: { name } }) as Pod);

function stateOf(served: number): RouterState {
  const server = { name: 'web-a', up: true, draining: false, requests: 1, served };
  return { ready: true, generation: 'g', peers: [], pins: 0, services: { web: { servers: [server] } } };
}

test('sessions and requests are combined over all routers, and sampled at intervals', async () => {
  let now = 0;
  const looks = new LoadSampler(() => now);
  let served = 10;
  const states = {
    users: (_: string, id: string) => Promise.resolve(id === 'login-a' ? 33 : undefined),
    state: (router: Pod) => Promise.resolve(stateOf(router.metadata.name === 'r1' ? served : 5)),
  };
  const at = (time: number) => {
    now = time;
    return observeLoad({ app, instances, routers, states, looks });
  };
  const first = await at(1_000);
  assert.deepEqual(
    [...(first?.instances ?? [])],
    [
      ['life of login-a', { sessions: 33 }],
      ['life of cart-a', { sessions: 7 }],
      ['life of web-a', { requests: 15 }],
    ],
  );
  served = 20;
  assert.equal(await at(2_000), first);
  assert.equal(looks.pause, 3_000, 'a round in between does not put the next look off');
  assert.deepEqual((await at(5_000))?.instances.get('life of web-a'), { requests: 25 });
});

test('an unresponsive router yields no load sample', async () => {
  const states = {
    users: () => Promise.resolve(undefined),
    state: (router: Pod) => Promise.resolve(router.metadata.name === 'r1' ? stateOf(1) : undefined),
  };
  const looks = new LoadSampler(() => 1);
  assert.equal(await observeLoad({ app, instances, routers, states, looks }), undefined);
  assert.equal(looks.pause, 1_000, 'it is asked again soon');
});
