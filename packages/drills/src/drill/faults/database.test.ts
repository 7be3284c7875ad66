import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Status } from '@holdfast/engine/status';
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
  timeouts = [2_000, 2_000],
  commands: string[] = [],
): Promise<unknown[]> {
  const drilled = {
    status: statusWith('a'),
    lease: async () => ({ primary, timeouts: { current: timeouts[commands.length] } }),
    writes: { next: async () => true },
  } as unknown as ActiveDrill;
  const fault = await databaseFault(
    name,
    {
      kill: async () => undefined,
      suffer: async (_, made) => void commands.push(made('container').join(' ')),
    },
    drilled,
  );
  return [await fault.act(), ...['a', 'b'].map((id) => fault.isNoticed?.(statusWith(id)))];
}

test('a status that still shows the former primary is no recovery', async () => {
  assert.deepEqual(await outcome('kill-primary', 'b'), [undefined, false, true]);
  assert.deepEqual(await outcome('freeze-primary', 'b'), [undefined, false, true]);
});

test('the freeze outlasts the failover timeout', async () => {
  for (const [timeout, seconds] of [
    [1_000, 5],
    [2_000, 5],
    [8_000, 11],
  ] as const) {
    const commands: string[] = [];
    await outcome('freeze-primary', 'b', [timeout, timeout], commands);
    assert.match(String(commands), new RegExp(`sleep ${seconds};`));
  }
});

test('a frozen primary may stay only if the failover timeout has grown beyond the freeze', async () => {
  assert.deepEqual(await outcome('freeze-primary', 'a', [2_000, 8_000]), [undefined, true, true]);
  assert.match(String((await outcome('freeze-primary', 'a', [8_000, 8_000]))[0]), /no server took over/);
  assert.match(String((await outcome('freeze-primary', 'a'))[0]), /no server took over from a/);
});
