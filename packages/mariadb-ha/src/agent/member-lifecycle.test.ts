/** What a primary or a standby does before the shutdown of its server, after a stop signal or for a restore. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_LEASE, type DatabaseLease, type LeaseChange } from '../cluster/lease.ts';
import { MemberLifecycle, type LifecycleDependencies } from './member-lifecycle.ts';

const STANDBY = { id: 'b', life: '1' };

interface Story {
  /** The first lease. */
  readonly lease?: LeaseChange;
  /** By how much the host's load has stretched the timeouts. */
  readonly factor?: number;
  readonly other?: object;
  /** What the others do to the lease in this second. */
  readonly at: (second: number, lease: DatabaseLease) => LeaseChange | false;
  /** Until this second, the store refuses every change. */
  readonly storeFrom?: number;
  /** The store's responses get lost, although it applies the changes. */
  readonly isUnconfirmed?: boolean;
  readonly startsFenced?: boolean;
  /** Whether the nth request for the state of the member `other` times out. */
  readonly timesOut?: (request: number) => boolean;
}

/** A second passes whenever the member looks at its clock. */
async function stopMember(self: 'a' | 'b', story: Story) {
  const { factor = 1, other = { role: 'replica' }, at, storeFrom = 0 } = story;
  let second = 0;
  let requests = 0;
  const logged: string[] = [];
  const keeper = {
    lease: { ...NO_LEASE, primary: 'a', state: 'active', standby: STANDBY, ...story.lease } as DatabaseLease,
    stretch: (ms: number) => ms * factor,
    async change(change: LeaseChange) {
      if (second >= storeFrom) keeper.lease = { ...keeper.lease, ...change };
      return second >= storeFrom && story.isUnconfirmed !== true;
    },
  };
  await new MemberLifecycle({
    clients: { drainServer: async () => undefined, resume: () => undefined },
    self,
    desired: 'replication',
    others: self === 'a' ? [{ id: 'b' }] : [{ id: 'a' }, { id: 'c' }],
    async fetchState({ id }: { id: string }) {
      if (id === 'a') return { role: story.startsFenced === true && requests === 0 ? 'down' : 'primary' };
      requests += 1;
      return story.timesOut?.(requests) === true ? undefined : other;
    },
    clock() {
      keeper.lease = { ...keeper.lease, ...at(++second, keeper.lease) };
      return second * 1_000;
    },
    log: (text: string) => logged.push(text),
    newKeeper: () => keeper,
    newMember: () => ({
      get acceptsWrites() {
        return keeper.lease.primary === self;
      },
      run: async () => undefined,
    }),
    repair: { isActive: false },
    signal: AbortSignal.abort(),
  } as unknown as LifecycleDependencies).run();
  return { primary: keeper.lease.primary, standby: keeper.lease.standby?.id, second, logged };
}

const stopPrimary = (story: Story) => stopMember('a', story);

/** From the fifth second on, the primary appoints c if there is no standby. */
const stopStandby = (story: Partial<Story>) =>
  stopMember('b', {
    at: (second, { standby }) => second >= 5 && standby === null && { standby: { id: 'c', life: '1' } },
    ...story,
  });

const takesOver = ({ wanted }: DatabaseLease): LeaseChange | false =>
  wanted !== null && { primary: wanted, wanted: null };

test('a stopping primary gives a switchover more time on an overloaded host', async () => {
  const at: Story['at'] = (second, lease) => second === 15 && takesOver(lease);
  assert.equal((await stopPrimary({ at, factor: 2 })).primary, 'b');
  assert.equal((await stopPrimary({ at })).primary, 'a');
});

test('it stops within its grace period, and says that it has not switched over', async () => {
  const { logged } = await stopPrimary({ at: () => false, factor: 16 });
  assert.deepEqual(logged, ['stops although no switchover has ended within 35 s']);
});

test('it asks again after a refused or a withdrawn request', async () => {
  const at: Story['at'] = (second, lease) =>
    second === 5 ? { wanted: null } : second > 6 && takesOver(lease);
  assert.equal((await stopPrimary({ at, storeFrom: 3 })).primary, 'b');
});

test("it asks for nothing while the members are blocked, because that would count as the operator's choice of the data", async () => {
  const notice = { blocked: 'two volumes are lost', wanted: null };
  const at: Story['at'] = (second, lease) => (second === 2 ? notice : second > 2 && takesOver(lease));
  assert.equal((await stopPrimary({ at })).primary, 'a');
  assert.equal((await stopPrimary({ at: (_, lease) => takesOver(lease), lease: notice })).primary, 'a');
  const cleared: Story['at'] = (second, lease) => (second === 5 ? { blocked: null } : at(second, lease));
  assert.equal((await stopPrimary({ at: cleared })).primary, 'b');
});

test('it waits for a standby while a replica could become one', async () => {
  const at: Story['at'] = (second, lease) => (second === 5 ? { standby: STANDBY } : takesOver(lease));
  const lease = { standby: null };
  assert.equal((await stopPrimary({ at, lease })).primary, 'b');
  assert.equal((await stopPrimary({ at, lease, timesOut: (request) => request === 1 })).primary, 'b');
  for (const other of [{ role: 'replica', isStopping: true }, { role: 'down' }])
    assert.ok((await stopPrimary({ at, lease, other })).second < 5);
});

for (const [fault, story] of Object.entries<Partial<Story>>({
  'the store refuses its first changes': { storeFrom: 3 },
  'the response of the store gets lost': { isUnconfirmed: true },
  'the primary is fenced for a moment': { startsFenced: true },
  'the replica is slow before it resigns': { timesOut: (request) => request <= 2 },
  'the replica is slow after it has resigned': { timesOut: (request) => request === 3 },
})) {
  test(`a stopping standby passes its role on although ${fault}`, async () => {
    const { logged } = await stopStandby(story);
    assert.deepEqual(logged, ['resigns as the standby before it stops', 'c has the role now']);
  });
}

test('a stopping standby keeps its role if no replica stays, or a switchover to it is requested', async () => {
  const stories = [
    { timesOut: () => true },
    { other: { role: 'replica', isStopping: true } },
    { lease: { wanted: 'b' } },
  ];
  for (const story of stories) {
    const { standby, logged } = await stopStandby(story);
    assert.deepEqual([standby, logged], ['b', []]);
  }
});

test('a standby that is promoted while it resigns switches over before it stops', async () => {
  const at: Story['at'] = (second, lease) =>
    second === 2 ? { primary: 'b', standby: { id: 'c', life: '1' } } : takesOver(lease);
  assert.equal((await stopStandby({ at })).primary, 'c');
});

test('a standby stops within its grace period while the store is down', async () => {
  const { logged } = await stopStandby({ storeFrom: Infinity });
  assert.equal(logged.at(-1), 'stops although no other standby was appointed within 10 s');
});

test('a Galera primary commits a restore although a joining server would hang it in read_only', async () => {
  const stop = new AbortController();
  const lease = { ...NO_LEASE, primary: 'a', state: 'active', topology: 'galera' };
  const swapped: unknown[] = [];
  const session = {
    run: async (sql = '') => assert.doesNotMatch(sql, /read_only/),
    rows: async () => [],
    close: () => undefined,
  };
  await new MemberLifecycle({
    clients: { drainServer: async () => undefined, resume: () => undefined },
    self: 'a',
    desired: 'galera',
    isArchived: true,
    others: [],
    admin: { user: 'admin' },
    server: { connect: async () => session, kill: () => undefined },
    log: () => undefined,
    newKeeper: () => ({
      lease,
      stored: lease,
      insist: async (change: object) => Object.assign(lease, change),
    }),
    newMember: () => ({ acceptsWrites: !stop.signal.aborted, run: async () => undefined }),
    repair: { isActive: false, reconcile: () => false },
    installRepair: async () => undefined,
    pendingRestore: async () => 1,
    stopServer: async () => stop.abort(),
    swapInRestore: async () => swapped.push(lease.restore),
    signal: stop.signal,
  } as unknown as LifecycleDependencies).run();
  assert.deepEqual(swapped, [1]);
});
