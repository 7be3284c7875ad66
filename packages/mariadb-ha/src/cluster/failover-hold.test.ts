import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isFailoverHeld } from './failover-hold.ts';

const DIFFERS = { comparison: { differences: [{ server: 'b' }] } };

/** Returns whether b leaves the lease to a, and what it then writes there. */
async function outcome(
  lease: object,
  { isUncompared = false, unresponsiveFor = 0, hasSwitchedOver = false } = {},
): Promise<[boolean, string]> {
  let written = '';
  const change = async (next: object): Promise<boolean> => Boolean((written = JSON.stringify(next)));
  const deps = {
    self: { id: 'b' },
    others: [{ id: 'a' }],
    keeper: { unresponsiveFor, stretch: (ms: number) => ms, change },
    fetchState: async () => ({ data: { hasAll: hasSwitchedOver } }),
    hasUncomparedValues: async () => isUncompared,
    log: () => undefined,
  };
  const whole = { primary: 'a', wanted: null, blocked: null, comparison: null, ...lease };
  return [await isFailoverHeld(deps as never, whole as never, {} as never), written];
}

test('a server that differs, or may do so, does not take over', async () => {
  assert.deepEqual(await outcome({}), [false, '']);
  assert.deepEqual(await outcome(DIFFERS), [true, '']);
  assert.deepEqual(await outcome({}, { isUncompared: true }), [true, '']);
});

test('a request counts only if the primary has switched over, or if it answers the notice', async () => {
  const requested = { ...DIFFERS, wanted: 'b' };
  assert.deepEqual(await outcome(requested), [true, '']);
  assert.deepEqual(await outcome(requested, { hasSwitchedOver: true }), [false, '']);
  const [, notice] = await outcome(requested, { unresponsiveFor: 11_000 });
  assert.match(notice, /holdfast database switchover --to b","wanted":null/);
  assert.deepEqual(await outcome({ ...requested, blocked: notice }), [false, '']);
});
