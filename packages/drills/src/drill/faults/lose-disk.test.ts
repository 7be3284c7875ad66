import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberStatus, Status } from '@holdfast/engine/status';
import { NO_LEASE, type DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import { wsrepProblem, wsrepStatus } from '@holdfast/mariadb-ha/testing';
import { DrillNotApplicable, type ActiveDrill } from './fault.ts';
import { loseDisk } from './lose-disk.ts';

/** A healthy database of two members, which a test can change, and a disk that counts how often it is lost. */
function scene(topology = 'replication') {
  const members: MemberStatus[] = [
    { id: 'a', role: 'primary', state: 'ready', gtid: '0-1-50' },
    { id: 'b', role: 'replica', state: 'ready' },
  ];
  const lease: DatabaseLease = {
    ...NO_LEASE,
    primary: 'a',
    state: 'active',
    standby: { id: 'b', life: '1' },
  };
  const world = { members, lease, losses: 0, polls: 0, onPoll: (): void => undefined };
  const status = { database: { topology, members } } as unknown as Status;
  const drilled = {
    status,
    control: { status: async () => status, pace: 0 },
    lease: async () => world.lease,
    writes: { next: async () => true },
    interrupted: new AbortController().signal,
  } as unknown as ActiveDrill;
  const disk = {
    lose: async () => {
      world.losses += 1;
      return undefined;
    },
    isReplaced: async () => {
      world.polls += 1;
      world.onPoll();
      return true;
    },
  };
  return { world, prepare: () => loseDisk(() => disk, drilled) };
}

const refusal = (words: RegExp) => (error: unknown) =>
  error instanceof DrillNotApplicable && words.test(error.message);

test('lose-disk is refused unless every member is healthy and there is a standby', async () => {
  for (const topology of ['single', 'external'])
    await assert.rejects(scene(topology).prepare(), refusal(new RegExp(`it is ${topology}`)));
  const troubled = scene();
  troubled.world.members[1] = { id: 'b', role: 'replica', state: 'ready', problem: 'it applies nothing' };
  await assert.rejects(troubled.prepare(), refusal(/b is not healthy: it applies nothing/));
  const alone = scene();
  alone.world.lease = { ...alone.world.lease, standby: null };
  await assert.rejects(alone.prepare(), refusal(/There is no standby/));
});

test('lose-disk waits until a conflict is no longer reported, and then judges the member', async () => {
  const calm = { ...wsrepStatus(new Map()), isConnected: true };
  const conflict = wsrepProblem(calm, { ...calm, conflicts: 1 }, 2_000);
  assert.match(conflict ?? '', /schema change/);
  const afterConflict = (problem?: string) => {
    const { world, prepare } = scene();
    const reports = [conflict, conflict, conflict];
    Object.defineProperty(world.members[1], 'problem', { get: () => reports.shift() ?? problem });
    return prepare();
  };
  await assert.doesNotReject(afterConflict());
  await assert.rejects(afterConflict('its disk is full'), refusal(/b is not healthy: its disk is full/));
});

test('no disk is lost when the standby has gone since the drill began', async () => {
  const { world, prepare } = scene();
  const { act } = await prepare();
  world.lease = { ...world.lease, standby: null };
  assert.match((await act()) ?? '', /^no disk was lost/);
  assert.equal(world.losses, 0);
});

test('no disk is lost until the standby has been compared after a schema change', async () => {
  const { world, prepare } = scene();
  const { act } = await prepare();
  const compared = world.lease;
  const comparison = { unverified: ['b'], differences: [], skipped: [], repaired: [] };
  const lossesAtReads: number[] = [];
  Object.defineProperty(world, 'lease', {
    get: () => (lossesAtReads.push(world.losses) <= 3 ? { ...compared, comparison } : compared),
  });
  await act();
  assert.deepEqual([lossesAtReads.slice(0, 4), world.losses], [[0, 0, 0, 0], 1]);
});

test('a schema change that the primary notices between two looks does not fail the drill', async () => {
  const { world, prepare } = scene();
  const { act } = await prepare();
  const compared = world.lease;
  const comparison = { unverified: ['b'], differences: [], skipped: [], repaired: [] };
  let reads = 0;
  Object.defineProperty(world, 'lease', {
    get: () => ((reads += 1) === 2 ? { ...compared, comparison } : compared),
  });
  assert.doesNotMatch((await act()) ?? '', /^no disk was lost/);
});

test('the drill fails when the emptied member is still the primary', async () => {
  const { act } = await scene().prepare();
  assert.equal(await act(), 'no other member took over from a');
});

test('a member that is back has re-cloned only when it has got past its former position', async () => {
  const { world, prepare } = scene();
  const { recover } = await prepare();
  world.onPoll = () => {
    world.members[0] = { id: 'a', role: 'replica', state: 'ready', gtid: world.polls < 3 ? '' : '0-2-51' };
  };
  assert.deepEqual([await recover?.(), world.polls], [undefined, 3]);
});
