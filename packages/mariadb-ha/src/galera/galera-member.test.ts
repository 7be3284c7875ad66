import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pollUntil } from '@holdfast/base';
import { NO_LEASE, type DatabaseLease, type LeaseChange } from '../cluster/lease.ts';
import { FLUSH_EVERY_COMMIT, FLUSH_REDO_LOG } from '../server/flushing.ts';
import { GaleraMember } from './galera-member.ts';
import type { GaleraDependencies } from './dependencies.ts';

const UUID = '5f495ae7-fdd8-11f1-a93f-2602c6204174';
const SYNCED = {
  cluster_status: 'Primary',
  ready: 'ON',
  local_state_comment: 'Synced',
  cluster_state_uuid: UUID,
  last_committed: '17',
};
const ROWS = Object.entries(SYNCED).map(([name, Value]) => ({ Variable_name: `wsrep_${name}`, Value }));

const done = async (): Promise<boolean> => true;
const PROMOTING: DatabaseLease = { ...NO_LEASE, primary: 'a', state: 'promoting', position: `${UUID}:17` };

interface Context {
  readonly lease: () => DatabaseLease;
  readonly run: (...statements: string[]) => Promise<void>;
  readonly clock: () => number;
  readonly kill?: () => void;
  readonly log?: (text: string) => unknown;
  readonly change?: (fields: LeaseChange) => Promise<boolean>;
  /** Called once the server's process runs. */
  readonly onStart?: () => Promise<void>;
  readonly rows?: typeof ROWS;
  readonly onPoll?: () => void;
  readonly stretch?: (ms: number) => number;
  /** The other members, none of which responds or is known to have exited. */
  readonly others?: readonly { readonly id: string }[];
}

/** Creates the member `a`, which bootstraps the cluster. By default its server reports that it is synced. */
function memberWith(context: Context): GaleraMember {
  const { lease, run, clock, kill, change = done, onStart, rows = ROWS, stretch = Number } = context;
  const poll = async (): Promise<typeof ROWS> => {
    context.onPoll?.();
    return rows;
  };
  const session = { run, rows: poll, close: () => undefined };
  const keeper = {
    follow: done,
    onChange: () => done,
    change,
    insist: change,
    stretch,
    term: 1_400,
    hasRoomForWrite: true,
    relax: Number,
    timeoutsAfter: () => null,
  };
  const process = {
    isRunning: false,
    ended: new Promise(() => undefined),
    kill,
    connect: async () => session,
    describe: async () => ({ hasData: true }),
  };
  const start = async (): Promise<void> => {
    process.isRunning = true;
    await onStart?.();
  };
  return new GaleraMember({
    self: { id: 'a' },
    others: context.others ?? [],
    fetchState: async () => undefined,
    hasExited: async () => false,
    order: ['a'],
    keeper: Object.defineProperty(keeper, 'lease', { get: lease }),
    server: {
      position: async () => ({ uuid: UUID, seqno: 17 }),
      run: start,
      process,
    },
    clients: { drainPrimary: () => true, resumePrimary: () => undefined },
    clock,
    log: context.log ?? (() => undefined),
  } as unknown as GaleraDependencies);
}

test("a writer that waited for the previous writer's eviction keeps the clients that it has accepted", async () => {
  const over = new AbortController();
  const observed: boolean[] = [];
  let now = 0;
  const run = async (...statements: string[]): Promise<void> => {
    // Catching up takes about as long as a server status stays fresh.
    if (statements.some((sql) => sql.includes('wsrep_sync_wait'))) now += 990;
  };
  const change = async ({ state }: LeaseChange): Promise<boolean> => {
    if (state !== 'active') return true;
    observed.push(member.acceptsWrites);
    now += 50;
    observed.push(member.acceptsWrites);
    over.abort();
    return true;
  };
  const member = memberWith({ lease: () => PROMOTING, run, clock: () => now, change });
  await member.run(AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]));
  assert.deepEqual(observed, [true, true]);
});

test('a writer that was frozen for longer than its lease accepts nothing, even if its own timeouts have grown', async () => {
  const over = new AbortController();
  const observed: boolean[] = [];
  let now = 0;
  const change = async ({ state }: LeaseChange): Promise<boolean> => {
    if (state !== 'active') return true;
    observed.push(member.acceptsWrites);
    now += 2_000;
    observed.push(member.acceptsWrites);
    over.abort();
    return true;
  };
  const run = async (): Promise<void> => undefined;
  const member = memberWith({
    lease: () => PROMOTING,
    run,
    clock: () => now,
    change,
    stretch: (ms) => 16 * ms,
  });
  await member.run(AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]));
  assert.deepEqual(observed, [true, false]);
});

test('a writer keeps its clients when a slow disk and a slow lease store together outlast its status', async () => {
  const over = new AbortController();
  let now = 1_000;
  let acceptsWrites: boolean | undefined;
  const run = async (...statements: string[]): Promise<void> => {
    if (statements.some((sql) => sql.startsWith('FLUSH'))) now += 600;
  };
  const change = async ({ flushed, standby, epoch }: LeaseChange): Promise<boolean> => {
    if (flushed === undefined || standby === undefined || epoch !== undefined) return true;
    now += 450;
    acceptsWrites = member.acceptsWrites;
    over.abort();
    return true;
  };
  const outdated = { ...PROMOTING, standby: { id: 'b', life: 'gone' } };
  const member = memberWith({ lease: () => outdated, run, clock: () => now, change });
  await member.run(AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]));
  assert.equal(acceptsWrites, true);
});

for (const [step, isSlow] of [
  ['that it is active', ({ state }: LeaseChange) => state === 'active'],
  ['its progress', ({ standby, epoch }: LeaseChange) => standby !== undefined && epoch === undefined],
] as const)
  test(`a writer keeps its clients while it takes seconds to record ${step} in the lease`, async () => {
    const over = new AbortController();
    const signal = AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]);
    const observed: boolean[] = [];
    let now = 1_000;
    let polls = 0;
    const change = async (fields: LeaseChange): Promise<boolean> => {
      if (!isSlow(fields)) return true;
      while (observed.length < 3) {
        now += 800;
        observed.push(member.acceptsWrites);
        const before = polls;
        await pollUntil(async () => polls > before, { interval: 10, timeout: 30_000, signal });
      }
      over.abort();
      return true;
    };
    const onPoll = (): void => {
      polls += 1;
    };
    const member = memberWith({
      lease: () => PROMOTING,
      run: async () => undefined,
      clock: () => now,
      change,
      onPoll,
    });
    await member.run(signal);
    assert.deepEqual(observed, [true, true, true]);
  });

test('a writer whose server hangs during a failover kills that server', async () => {
  const over = new AbortController();
  let lease = PROMOTING;
  let now = 0;
  let timeouts = 0;
  let isKilled = false;
  const change = async ({ state }: LeaseChange): Promise<boolean> => {
    if (state === 'active') {
      lease = { ...lease, primary: 'b', epoch: 2 };
      now = now + 5_000;
    }
    return true;
  };
  const run = async (): Promise<void> => {
    if (lease.primary === 'a') return;
    now += 5_000;
    if ((timeouts += 1) > 5) over.abort();
    throw Object.assign(new Error('no response within 5000 ms'), { fatal: true });
  };
  const kill = (): void => {
    isKilled = true;
    over.abort();
  };
  const logged: string[] = [];
  const log = (text: string): number => logged.push(text);
  await memberWith({ lease: () => lease, run, clock: () => now, kill, change, log }).run(
    AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]),
  );
  assert.ok(isKilled);
  assert.match(
    logged.join('\n'),
    /fails the proxies' checks: the last status of its server is \d{4,} ms old/,
  );
});

test('a writer is in the lease before its first write, and takes none if it cannot get there', async () => {
  for (const isRecorded of [true, false]) {
    const over = new AbortController();
    const steps: unknown[] = [];
    const run = async (...statements: string[]): Promise<void> =>
      void steps.push(...statements.filter((sql) => /^FLUSH|read_only|trx_commit/.test(sql)));
    const change = async ({ writers, flushed }: LeaseChange): Promise<boolean> => {
      if (writers === undefined) return true;
      steps.push(flushed);
      over.abort();
      return isRecorded;
    };
    const lease = { ...PROMOTING, flushed: { b: `${UUID}:17` } };
    await memberWith({ lease: () => lease, run, clock: () => 0, change }).run(
      AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]),
    );
    const opening = isRecorded ? ['SET GLOBAL read_only = 0'] : [];
    assert.deepEqual(steps, [
      FLUSH_EVERY_COMMIT,
      FLUSH_REDO_LOG,
      FLUSH_REDO_LOG,
      { a: `${UUID}:17` },
      ...opening,
    ]);
  }
});

test('a server that a failed start has left running is killed', async () => {
  const over = new AbortController();
  await memberWith({
    lease: () => PROMOTING,
    run: async () => undefined,
    clock: () => 0,
    onStart: () => Promise.reject(new Error('no response within 2000 ms')),
    kill: () => over.abort(),
  }).run(AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]));
  assert.ok(over.signal.aborted);
});

test('a server that has lost quorum before it had a position is killed, and does not make its volume look lost', async () => {
  const over = new AbortController();
  await memberWith({
    lease: () => PROMOTING,
    run: async () => undefined,
    clock: () => 0,
    rows: [{ Variable_name: 'wsrep_cluster_status', Value: 'non-Primary' }],
    kill: () => over.abort(),
  }).run(AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]));
  assert.ok(over.signal.aborted);
});

/** Returns how many seconds a server with this cluster status is given to reconnect on an overloaded host. */
async function secondsUntilKilled(clusterStatus: string): Promise<number> {
  const over = new AbortController();
  const others: { id: string }[] = [];
  let now = 0;
  await memberWith({
    lease: () => {
      now += 500;
      return PROMOTING;
    },
    run: async () => undefined,
    clock: () => now,
    stretch: (ms) => 4 * ms,
    others,
    onStart: async () => void others.push({ id: 'b' }),
    rows: [{ Variable_name: 'wsrep_cluster_status', Value: clusterStatus }],
    kill: () => over.abort(),
  }).run(AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]));
  assert.ok(over.signal.aborted);
  return now / 1_000;
}

test('a partitioned server gets time to reconnect, but not one whose group connection Galera has closed', async () => {
  assert.ok((await secondsUntilKilled('non-Primary')) >= 20);
  assert.ok((await secondsUntilKilled('Disconnected')) < 10);
});

test('a server that refuses to bootstrap is killed', async () => {
  const over = new AbortController();
  let now = 0;
  let attempts = 0;
  const run = async (sql = ''): Promise<void> => {
    if (!sql.includes('pc.bootstrap')) return;
    if ((attempts += 1) > 3) over.abort();
    now += 5_000;
    throw new Error('Incorrect arguments to SET');
  };
  await memberWith({
    lease: () => PROMOTING,
    run,
    clock: () => now,
    rows: [...ROWS, { Variable_name: 'wsrep_cluster_status', Value: 'non-Primary' }],
    kill: () => over.abort('killed'),
  }).run(AbortSignal.any([over.signal, AbortSignal.timeout(30_000)]));
  assert.deepEqual([over.signal.reason, attempts], ['killed', 1]);
});
