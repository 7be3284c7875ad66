import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease } from '../cluster/lease.ts';
import type { GaleraState } from '../cluster/member.ts';
import type { GaleraDependencies } from './dependencies.ts';
import { JoinerRole } from './joiner-role.ts';
import { parsePosition } from './position.ts';

const POSITION = '5f495ae7-fdd8-11f1-a93f-2602c6204174:17';
const LEASE: DatabaseLease = { ...NO_LEASE, position: POSITION };
const HOUR = 3_600_000;

const STARTING = { isPart: false, isSynced: false, runs: false };
const EMPTY = { ...STARTING, position: null };
const CLONING = { ...EMPTY, copies: true };
const STOPPED = { ...STARTING, position: POSITION };
const JOINING = { ...STOPPED, runs: true };
const JOINED = { ...JOINING, isPart: true, keptFrom: 1 };
const SILENT = undefined;

type Report = Partial<GaleraState> | undefined;

/** Returns a function that shows the last member the others' reports at a time, and returns what it then does. */
function lastMember(position: string | null, others: readonly string[]) {
  let now = 0;
  let action = 'wait';
  let reports: readonly Report[] = [];
  const joiner = new JoinerRole(
    {
      self: { id: 'z' },
      others: others.map((id) => ({ id })),
      order: [...others, 'z'],
      fetchState: async ({ id }: { id: string }) => {
        const galera = reports[others.indexOf(id)];
        return galera && { data: { hasData: galera.position !== null }, galera };
      },
      withdrawn: async () => undefined,
      server: {
        position: async () => position && parsePosition(position),
        run: async () => (action = 'join'),
        cloneFrom: async () => (action = 'clone'),
        process: { isRunning: false, describe: async () => ({ hasData: position !== null }) },
      },
      keeper: { stretch: (ms: number) => ms },
      clock: () => now,
      log: () => undefined,
    } as unknown as GaleraDependencies,
    (problem) => assert.fail(problem),
  );
  return async (time: number, ...states: readonly Report[]): Promise<string> => {
    now = time;
    action = 'wait';
    reports = states;
    await joiner.begin(LEASE);
    return action;
  };
}

test('a member waits for its turn to join, however long the bootstrap has taken', async () => {
  const at = lastMember(POSITION, ['a', 'b']);
  for (const time of [0, 60_000]) assert.equal(await at(time, STOPPED, STOPPED), 'wait');
  for (const time of [60_050, 74_000]) assert.equal(await at(time, JOINED, STOPPED), 'wait', 'b joins first');
  assert.equal(await at(76_000, JOINED, STOPPED), 'join', 'a member that never joins does not block it');
});

test('a member that has not reported yet may be cloning, but does not block clones for long', async () => {
  for (const unknown of [SILENT, STARTING]) {
    const at = lastMember(null, ['a', 'b']);
    for (const time of [0, 2_900]) assert.equal(await at(time, JOINED, unknown), 'wait');
    assert.equal(await at(3_000, JOINED, unknown), 'clone');
  }
});

test('a member that is down does not delay a join', async () => {
  assert.equal(await lastMember(POSITION, ['a', 'b'])(0, JOINED, SILENT), 'join');
});

test('a member that misses a request keeps its place in the queue', async () => {
  for (const [position, busy, action] of [
    [null, CLONING, 'clone'],
    [null, JOINING, 'clone'],
    [POSITION, JOINING, 'join'],
  ] as const) {
    const at = lastMember(position, ['a', 'b']);
    for (const time of [0, 5_000]) assert.equal(await at(time, JOINED, busy), 'wait');
    assert.equal(await at(5_400, JOINED, SILENT), 'wait');
    assert.equal(await at(8_000, JOINED, SILENT), action);
  }
});

test('the queue keeps its order through long clones and several joins', async () => {
  const at = lastMember(null, ['a', 'b', 'c']);
  for (const time of [0, HOUR]) assert.equal(await at(time, JOINED, CLONING, EMPTY), 'wait');
  for (const time of [1, 10_000]) assert.equal(await at(HOUR + time, JOINED, JOINING, EMPTY), 'wait');
  for (const time of [11_000, 20_000]) assert.equal(await at(HOUR + time, JOINED, JOINED, JOINING), 'wait');
  assert.equal(await at(HOUR + 21_000, JOINED, JOINED, JOINED), 'clone');
});

test('a member whose clones keep failing does not block the next one forever', async () => {
  const at = lastMember(null, ['a', 'b']);
  for (const time of [0, 10_000]) {
    assert.equal(await at(time, JOINED, CLONING), 'wait');
    assert.equal(await at(time + 1_000, JOINED, EMPTY), 'wait');
  }
  assert.equal(await at(20_000, JOINED, EMPTY), 'clone');
});

test('a member with data waits only briefly for the clone of another one', async () => {
  for (const cloning of [CLONING, { ...STOPPED, copies: true }]) {
    const at = lastMember(POSITION, ['a', 'b']);
    assert.equal(await at(0, JOINED, cloning), 'wait');
    assert.equal(await at(15_000, JOINED, cloning), 'join');
  }
});

test('the members behind one that never joins still go one at a time', async () => {
  const at = lastMember(POSITION, ['a', 'b', 'c']);
  for (const time of [0, 15_000]) assert.equal(await at(time, JOINED, STOPPED, STOPPED), 'wait');
  assert.equal(await at(20_000, JOINED, STOPPED, JOINING), 'wait');
  assert.equal(await at(21_000, JOINED, STOPPED, JOINED), 'join');
});

test('a joining server is killed when the other members have changed their topology', async () => {
  const joining = Promise.withResolvers<void>();
  let polls = 0;
  let hasStarted = false;
  let isKilled = false;
  const joiner = new JoinerRole(
    {
      self: { id: 'z' },
      others: [{ id: 'a' }],
      order: ['a', 'z'],
      fetchState: async () => {
        if (!hasStarted) return { data: { hasData: true }, galera: JOINED };
        polls += 1;
        if (polls === 10) joining.resolve();
        return { role: 'primary', topology: 'replication' };
      },
      withdrawn: async () => undefined,
      server: {
        position: async () => parsePosition(POSITION),
        run: () => {
          hasStarted = true;
          return joining.promise;
        },
        process: {
          isRunning: false,
          describe: async () => ({ hasData: true }),
          kill: () => {
            isKilled = true;
            joining.resolve();
          },
        },
      },
      keeper: { stretch: (ms: number) => ms },
      clock: () => 1_000 * polls,
      log: () => undefined,
    } as unknown as GaleraDependencies,
    (problem) => assert.fail(problem),
  );
  assert.equal(await joiner.begin(LEASE), undefined);
  assert.equal(isKilled, true);
});
