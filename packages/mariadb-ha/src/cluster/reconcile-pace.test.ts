import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { NO_LEASE, type DatabaseLease, type LeaseChange } from './lease.ts';
import { ReconcilePace } from './reconcile-pace.ts';

/** Only an event can end a rest of this length. */
const REST = { ms: 3_600_000, watching: { id: 'db-2', host: 'b', port: 1 } };

function paced(t: TestContext) {
  const world = { now: 0, exit: (): void => undefined, watches: 0 };
  let listener: ((before: DatabaseLease, after: DatabaseLease) => void) | undefined;
  const pace = new ReconcilePace(
    {
      keeper: {
        relax: Number,
        onChange: (added) => {
          listener = added;
          return () => undefined;
        },
      },
      watchExit: () => {
        world.watches += 1;
        return new Promise((resolve) => (world.exit = resolve));
      },
      clock: () => world.now,
    },
    1,
  );
  pace.start(t.signal);
  const change = (fields: LeaseChange): void => listener?.(NO_LEASE, { ...NO_LEASE, ...fields });
  return { pace, world, change, pause: () => pace.pause(REST, t.signal) };
}

test("a role change ends an idle pause, and the primary's progress does not", async (t) => {
  const { pace, change, pause } = paced(t);
  const resting = pause();
  change({ version: 2, position: '0-1-7', lag: 3 });
  assert.equal(pace.isResting, true);
  change({ wanted: 'db-2' });
  await resting;
  assert.equal(pace.isResting, false);
});

test('after the exit of the watched member, it pauses and watches again only a while later', async (t) => {
  const { pace, world, pause } = paced(t);
  const resting = pause();
  world.exit();
  await resting;
  await pause();
  assert.deepEqual([pace.isResting, world.watches], [false, 1]);
  world.now += 1_000;
  void pause();
  assert.deepEqual([pace.isResting, world.watches], [true, 2]);
});

test('it does not pause while the application writes', async (t) => {
  const { pace, world, pause } = paced(t);
  for (const count of [0, 20, 40]) {
    pace.noteWrites(count);
    world.now += 1_000;
  }
  await pause();
  assert.equal(pace.isResting, false);
  pace.noteWrites(46);
  world.now += 1_000;
  void pause();
  assert.equal(pace.isResting, true);
});

test('writes that advance lengthen the pause, and a stall restores the full pace', async (t) => {
  const { pace, world, pause } = paced(t);
  const timer = t.mock.method(globalThis, 'setTimeout');
  pace.noteWrites(0);
  world.now += 1_000;
  for (const count of [100, 200, 200, 200]) {
    pace.noteWrites(count);
    await pause();
  }
  assert.deepEqual(
    timer.mock.calls.map((call) => call.arguments[1]),
    [5, 5, 1, 1],
  );
  assert.deepEqual([pace.isResting, world.watches], [false, 1]);
});
