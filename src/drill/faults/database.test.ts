import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Status } from '../../platform/status.ts';
import { databaseFault } from './database.ts';
import type { ActiveDrill } from './fault.ts';

/** A cluster's status, which has no pids. */
const statusWith = (primary: string): Status =>
  ({
    database: { topology: 'replication', members: [{ id: primary, role: 'primary' }] },
  }) as unknown as Status;

/** Returns the fault's problem, and whether the status from before it and one with the primary b count as recovered. */
async function outcome(
  name: 'kill-primary' | 'freeze-primary',
  primary: string,
  current = 2_000,
): Promise<unknown[]> {
  const drilled = {
    status: statusWith('a'),
    lease: async () => ({ primary, timeouts: { current } }),
    writes: { next: async () => true },
  } as unknown as ActiveDrill;
  const fault = await databaseFault(
    name,
    { kill: async () => undefined, suffer: async () => undefined },
    drilled,
  );
  return [await fault.act(), ...['a', 'b'].map((id) => fault.isNoticed?.(statusWith(id)))];
}

test('a status that still shows the former primary is no recovery', async () => {
  assert.deepEqual(await outcome('kill-primary', 'b'), [undefined, false, true]);
  assert.deepEqual(await outcome('freeze-primary', 'b'), [undefined, false, true]);
});

test('a frozen primary may stay only if the failover timeout outlasts the freeze', async () => {
  assert.deepEqual(await outcome('freeze-primary', 'a', 8_000), [undefined, true, true]);
  assert.match(String((await outcome('freeze-primary', 'a'))[0]), /no server took over from a/);
});
