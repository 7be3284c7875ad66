import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease } from '../cluster/lease.ts';
import type { GaleraDependencies } from './dependencies.ts';
import { JoinerRole } from './joiner-role.ts';

const UUID = '5f495ae7-fdd8-11f1-a93f-2602c6204174';
const LEASE: DatabaseLease = { ...NO_LEASE, position: `${UUID}:17` };

test('a member waits for its turn to join, however long the bootstrap has taken', async () => {
  let now = 0;
  const parts = new Set<string>();
  const joiner = new JoinerRole(
    {
      self: { id: 'c' },
      others: [{ id: 'a' }, { id: 'b' }],
      order: ['a', 'b', 'c'],
      fetchState: async ({ id }: { id: string }) => ({
        data: { hasData: true },
        galera: { isPart: parts.has(id), runs: parts.has(id), keptFrom: 1, position: LEASE.position },
      }),
      withdrawn: async () => undefined,
      server: {
        position: async () => ({ uuid: UUID, seqno: 17 }),
        run: async () => undefined,
        process: { isRunning: false, describe: async () => ({ hasData: true }) },
      },
      clock: () => now,
    } as unknown as GaleraDependencies,
    (problem) => assert.fail(problem),
  );
  const startsAt = async (time: number): Promise<boolean> => {
    now = time;
    return (await joiner.begin(LEASE)) !== undefined;
  };
  assert.deepEqual([await startsAt(0), await startsAt(60_000)], [false, false]);
  parts.add('a');
  assert.deepEqual([await startsAt(60_050), await startsAt(74_000)], [false, false], 'b joins first');
  assert.equal(await startsAt(76_000), true, 'a member that never joins does not block it');
});
