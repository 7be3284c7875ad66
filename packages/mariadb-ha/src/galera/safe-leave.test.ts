import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberState, RunningServer } from '../cluster/member.ts';
import type { GaleraDependencies } from './dependencies.ts';
import { leavingCostsQuorum, untilSafeToLeave } from './safe-leave.ts';

const UP: MemberState = {
  role: 'replica',
  life: 'run',
  galera: { runs: true, isPart: true, isSynced: true },
};
const CRASHED: MemberState = { ...UP, galera: { runs: false, isPart: false, isSynced: false } };
const RESTARTING: MemberState = { role: 'down', galera: { runs: true, isPart: false, isSynced: false } };

test('leaving costs the quorum only while Galera counts too many missing servers', () => {
  for (const missing of [undefined, CRASHED, RESTARTING]) {
    assert.equal(leavingCostsQuorum(3, [UP, missing]), true);
    assert.equal(leavingCostsQuorum(2, [UP, missing]), false, 'it has been evicted');
    assert.equal(leavingCostsQuorum(3, [missing, missing]), false, 'no server remains');
    assert.equal(leavingCostsQuorum(5, [UP, UP, UP, missing]), false);
    assert.equal(leavingCostsQuorum(5, [UP, UP, missing, missing]), true);
  }
  assert.equal(leavingCostsQuorum(3, [UP, UP]), false);
});

/** Each status query takes a second, and the third server is evicted after the given number of them. */
async function secondsUntilLeaving(eviction: number): Promise<number> {
  let seconds = 0;
  const rows = async (): Promise<object[]> =>
    Object.entries({
      cluster_status: 'Primary',
      ready: 'ON',
      cluster_size: ++seconds < eviction ? '3' : '2',
    }).map(([name, Value]) => ({ Variable_name: `wsrep_${name}`, Value }));
  const deps = {
    others: [{ id: 'b' }, { id: 'c' }],
    fetchState: async ({ id }: { id: string }) => (id === 'b' ? UP : undefined),
    keeper: { timeout: 2_000 },
    clock: () => seconds * 1_000,
    log: () => undefined,
  };
  await untilSafeToLeave(
    deps as unknown as GaleraDependencies,
    { session: { rows } } as unknown as RunningServer,
  );
  return seconds;
}

test('a server leaves once the missing one is evicted, or after three failover timeouts', async () => {
  assert.deepEqual(await Promise.all([1, 3, Infinity].map(secondsUntilLeaving)), [1, 3, 7]);
});
