import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planServers, serverStateOf, versionsOf, type DesiredBackendServer } from './router-plan.ts';

const SERVER = { name: 'a', host: '10.0.0.1', port: 8080, process: 1 };
const PLACES = {
  absent: [],
  ready: [{ ...SERVER, draining: false }],
  draining: [{ ...SERVER, draining: true }],
  moved: [{ ...SERVER, port: 9090, draining: false }],
  replaced: [{ ...SERVER, process: 2, draining: false }],
};

/** Returns the plan for each of `PLACES`, in order. */
function plans(state: DesiredBackendServer['state'] | undefined, isStateful: boolean): string[] {
  return Object.values(PLACES).map((present) => {
    const desired = state === undefined ? [] : [{ ...SERVER, state }];
    const plan = planServers({
      latest: desired,
      present,
      keepsUsers: isStateful,
      isSame: (a, b) => a.process === b.process,
    });
    return [...plan.changes.map(({ kind }) => kind), ...plan.removals.map(() => 'remove')].join();
  });
}

test('a ready server is added or re-enabled, and another process with its name is removed first', () => {
  for (const isStateful of [false, true])
    assert.deepEqual(plans('ready', isStateful), ['add', '', 'undrain', 'add', 'remove']);
});

test('a draining stateless server is drained once, and a stateful one stays enabled for its users', () => {
  assert.deepEqual(plans('drain', false), ['', 'drain', '', 'drain', 'remove']);
  assert.deepEqual(plans('drain', true), plans('ready', true));
});

test('an unchanged server is neither added nor enabled, and an undesired one is removed', () => {
  for (const isStateful of [false, true]) {
    assert.deepEqual(plans('unchanged', isStateful), ['', '', '', '', 'remove']);
    assert.deepEqual(plans(undefined, isStateful), ['', 'remove', 'remove', 'remove', 'remove']);
  }
});

test("an unready instance is closed only for one that can take its users, which a canary's cannot", () => {
  const unready = { name: 'a', state: 'unready' } as const;
  const all = [unready, { name: 'b', state: 'ready' }] as const;
  const stateful = { key: { kind: 'header', name: 'x-user' }, idleMs: 1 } as const;
  const stateIn = (backend: object): string => serverStateOf(unready, all, { service: 'web', ...backend });
  assert.equal(stateIn({}), 'drain');
  assert.equal(stateIn({ stateful: { ...stateful, isPreferred: true } }), 'drain');
  assert.equal(stateIn({ stateful }), 'ready');
  assert.equal(stateIn({ split: { balanced: ['a'] } }), 'ready');
  assert.equal(
    serverStateOf(unready, [unready, { name: 'b', state: 'leaving' }], { service: 'web' }),
    'ready',
  );
});

test('each version is asked for assets on its best instance, unless it is alone or a canary without users', () => {
  const instances = [
    { name: 'a', revision: 'old', state: 'leaving' },
    { name: 'b', revision: 'old', state: 'ready' },
    { name: 'c', revision: 'new', state: 'unready' },
  ] as const;
  const canary = { instances: ['c'], id: 'id', token: 'token' };
  const at = (share: number): unknown =>
    versionsOf(
      [{ service: 'web', split: { balanced: ['b'], canary: { ...canary, share } } }],
      () => instances,
    );
  assert.deepEqual([at(10), at(0)], [{ web: ['b', 'c'] }, {}]);
  assert.deepEqual(
    versionsOf([{ service: 'web' }], () => instances.slice(0, 2)),
    {},
  );
});
