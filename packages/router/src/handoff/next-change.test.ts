import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decodeHandoffTable, encodeHandoffTable, SLOTS } from '@holdfast/sessions/protocol';
import { NOBODY, slotCounts } from '../owner-table.ts';
import { inSoak } from '@holdfast/testing/soak';
import { assignmentOf, type Assignment } from '../../test/assignment.ts';
import { toWireTable, type ReplicatedTable } from './replicated-table.ts';
import { decodeStored, encodeStored } from './stored-table.ts';
import { tableAfterHandoff } from './after-handoff.ts';
import { nextChange, type HandoffChange } from './next-change.ts';
import type { Participant, HandoffState } from './handoff-state.ts';

type States = ReadonlyMap<string, Participant>;

function participant(id: string, state: Participant['state'] = 'member'): Participant {
  const member = { id, incarnation: `${id}/1`, url: `http://${id}:1`, http: `http://${id}:2` };
  return { member, state, epoch: 1_000_000, lacking: new Set() };
}

function states(...all: readonly Participant[]): Map<string, Participant> {
  return new Map(all.map((one) => [one.member.incarnation, one]));
}

const members = (...ids: string[]): Map<string, Participant> => states(...ids.map((id) => participant(id)));

function situation(
  active: ReplicatedTable | undefined,
  participants: States,
  more: Partial<HandoffState> = {},
): HandoffState {
  return {
    service: 'login',
    active,
    participants,
    isBusy: false,
    isFrozen: false,
    postponed: new Set(),
    stepSizes: { atLeast: 8_192, atMost: 8_192 },
    after: 0,
    ...more,
  };
}

/** A handoff may stop after its first batch. */
function applied(change: HandoffChange, active: ReplicatedTable | undefined): ReplicatedTable {
  if (change.kind === 'publish') return change.table;
  assert.ok(active !== undefined);
  assert.equal(change.epoch, active.epoch + 1);
  return tableAfterHandoff(active, change, change.slots.slice(0, change.atATime));
}

/** Applies and checks every change that is due. */
function settle(
  active: ReplicatedTable | undefined,
  participants: States,
): { table: ReplicatedTable; changes: HandoffChange[] } {
  const changes: HandoffChange[] = [];
  let table = active;
  for (;;) {
    const change = nextChange(situation(table, participants));
    if (change === undefined) break;
    const next = applied(change, table);
    checkChange(change, { before: table, after: next }, participants);
    changes.push(change);
    table = next;
    assert.ok(changes.length < 200, 'it does not come to an end');
  }
  assert.ok(table !== undefined);
  return { table, changes };
}

function checkChange(
  change: HandoffChange,
  { before, after }: { before: ReplicatedTable | undefined; after: ReplicatedTable },
  participants: States,
): void {
  assert.equal(after.epoch, (before?.epoch ?? 0) + 1);
  const isHeard = heardIn(participants);
  const moved = new Set(change.kind === 'publish' ? [] : change.slots);
  for (let slot = 0; slot < SLOTS; slot += 1) {
    const now = assignmentOf(after, slot);
    const was = assignmentBefore(before, slot);
    if (now.owner === was.owner && now.second === was.second) {
      assert.equal(after.terms[slot], before?.terms[slot]);
      continue;
    }
    assert.equal(after.terms[slot], after.epoch);
    if (before !== undefined) checkSince(slot, { before, after });
    checkMove(now, was, isHeard);
    if (!moved.has(slot)) checkPublished(now, was, isHeard);
  }
}

function checkSince(
  slot: number,
  { before, after }: { before: ReplicatedTable; after: ReplicatedTable },
): void {
  const { owner } = assignmentOf(after, slot);
  if (owner !== undefined && owner === assignmentOf(before, slot).second)
    assert.equal(after.ownerSince[slot], before.secondSince[slot]);
}

function assignmentBefore(before: ReplicatedTable | undefined, slot: number): Assignment {
  return before === undefined ? NONE : assignmentOf(before, slot);
}

const NONE: Assignment = { owner: undefined, second: undefined };

type IsHeard = (id: string | undefined) => boolean;

function heardIn(participants: States): IsHeard {
  return (id) => /member|leaving/.test(participants.get(id ?? '')?.state ?? '');
}

function checkMove(now: Assignment, was: Assignment, isHeard: IsHeard): void {
  assert.notEqual(now.owner, now.second);
  const kept = [now.owner, now.second].some((id) => id === was.owner || id === was.second);
  if (isHeard(was.owner) || isHeard(was.second)) assert.ok(kept, 'nobody who had everything stays');
}

function checkPublished(now: Assignment, was: Assignment, isHeard: IsHeard): void {
  if (isHeard(was.owner)) assert.equal(now.owner, was.owner, 'an owner lost a slot without hand-over');
  else if (isHeard(was.second)) assert.equal(now.owner, was.second, 'the copy was not used');
}

function checkAtRest(table: ReplicatedTable, participants: States): void {
  const ids = [...participants].filter(([, { state }]) => state === 'member').map(([id]) => id);
  assert.deepEqual(
    table.members.map(({ incarnation }) => incarnation),
    ids.toSorted(),
  );
  const counts = slotCounts(table);
  assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, counts.join());
  const pairs = new Map<string, number>();
  for (let slot = 0; slot < SLOTS; slot += 1) {
    const { owner, second } = assignmentOf(table, slot);
    assert.equal(second === undefined, ids.length === 1);
    pairs.set(`${owner} ${second}`, (pairs.get(`${owner} ${second}`) ?? 0) + 1);
  }
  for (const owner of ids) {
    const own = [...pairs].filter(([pair]) => pair.startsWith(`${owner} `)).map(([, count]) => count);
    assert.ok(Math.max(...own) - Math.min(...own) <= 1, `copies of ${owner}: ${own.join()}`);
  }
}

test('the first table has an owner and a backup owner for every slot', () => {
  const { table, changes } = settle(undefined, members('a', 'b', 'c'));
  assert.deepEqual(
    changes.map(({ kind }) => kind),
    ['publish'],
  );
  checkAtRest(table, members('a', 'b', 'c'));
});

test('a table survives the storage and wire encodings', () => {
  const { table } = settle(undefined, members('a', 'b', 'c'));
  assert.deepEqual(decodeStored(JSON.parse(JSON.stringify(encodeStored(table)))), table);
  const decoded = decodeHandoffTable(encodeHandoffTable(toWireTable(table)));
  assert.deepEqual(decoded.owners, table.slots);
  assert.deepEqual(decoded.members, table.members);
});

test('a dead instance is replaced by its backup owners, evenly and in one table', () => {
  const { table } = settle(undefined, members('a', 'b', 'c'));
  const left = members('b', 'c');
  const change = nextChange(situation(table, left, { isBusy: true }));
  assert.equal(change?.kind, 'publish');
  assert.deepEqual(change.table.gone, ['a/1']);
  const [b = 0, c = 0] = slotCounts(change.table);
  assert.ok(Math.abs(b - c) <= 2, `${b} and ${c}`);
  checkAtRest(settle(table, left).table, left);
});

const on = (node: string, ...ids: string[]): Participant[] => ids.map((id) => ({ ...participant(id), node }));

function slotsOnOneNode(table: ReplicatedTable, participants: States): number {
  const nodeOf = (incarnation = ''): string | undefined => participants.get(incarnation)?.node;
  let found = 0;
  for (let slot = 0; slot < SLOTS; slot += 1) {
    const { owner, second } = assignmentOf(table, slot);
    if (nodeOf(owner) === nodeOf(second)) found += 1;
  }
  return found;
}

test('losing a node loses no session', () => {
  for (const here of [['a', 'b'], ['a', 'b', 'c'], ['b']]) {
    const all = states(...on('n1', ...here), ...on('n2', 'd', 'e'));
    const { table } = settle(undefined, all);
    checkAtRest(table, all);
    assert.equal(slotsOnOneNode(table, all), 0);
    const left = states(...on('n2', 'd', 'e'));
    const change = nextChange(situation(table, left));
    assert.equal(change?.kind, 'publish');
    assert.doesNotMatch(change.reason, /lost/);
  }
});

test('losing a zone loses no session, however many nodes it has', () => {
  const inZone = (zone: string, all: readonly Participant[]): Participant[] =>
    all.map((participant) => ({ ...participant, zone }));
  const far = inZone('z2', on('n3', 'c'));
  const all = states(...inZone('z1', [...on('n1', 'a'), ...on('n2', 'b')]), ...far);
  const { table } = settle(undefined, all);
  checkAtRest(table, all);
  for (const left of [far, [...all.values()].filter(({ zone }) => zone === 'z1')]) {
    const change = nextChange(situation(table, states(...left)));
    assert.equal(change?.kind, 'publish');
    assert.doesNotMatch(change.reason, /lost/);
  }
});

test('session replicas move to another node as soon as there is one', () => {
  const together = states(...on('n1', 'a', 'b'));
  const { table } = settle(undefined, together);
  checkAtRest(table, together);
  const more = states(...on('n1', 'a', 'b'), ...on('n2', 'c'));
  const { table: after } = settle(table, more);
  checkAtRest(after, more);
  assert.equal(slotsOnOneNode(after, more), 0);
});

test('an instance that restarts under its id counts as a new, empty member', () => {
  const { table } = settle(undefined, members('a', 'b'));
  const again: Participant = {
    ...participant('a'),
    member: { ...participant('a').member, incarnation: 'a/2' },
  };
  const change = nextChange(situation(table, states(again, participant('b'))));
  assert.equal(change?.kind, 'publish');
  for (let slot = 0; slot < SLOTS; slot += 1)
    assert.deepEqual(assignmentOf(change.table, slot), { owner: 'b/1', second: 'a/2' });
});

test('a draining instance hands off its slots in batches, and then leaves the table', () => {
  const { table } = settle(undefined, members('a', 'b', 'c'));
  const participants = states(participant('a', 'leaving'), participant('b'), participant('c'));
  const { table: after, changes } = settle(table, participants);
  assert.deepEqual(after.owners, ['b', 'c']);
  const given = changes.flatMap((change) =>
    change.kind === 'hand-over' && change.as === 'owner' ? [change] : [],
  );
  assert.ok(given.every(({ from, atATime }) => from.id === 'a' && atATime === 8_192));
  assert.equal(new Set(given.flatMap(({ slots }) => slots)).size, slotCounts(table)[0]);
});

test('a draining instance’s slots and session replicas move before anything else', () => {
  const { table } = settle(undefined, members('a', 'b', 'c'));
  const participants = states(participant('a', 'leaving'), ...['b', 'c', 'd'].map((id) => participant(id)));
  const { changes } = settle(table, participants);
  let now = table;
  for (const change of changes) {
    const isNamed = now.members.some(({ id }) => id === 'a');
    const isAbout =
      change.kind === 'hand-over' &&
      change.slots.every((slot) => Object.values(assignmentOf(now, slot)).includes('a/1'));
    assert.equal(isAbout, isNamed);
    now = applied(change, now);
  }
  assert.ok(changes.length > 6);
});

test('an unresponsive owner is only replaced by a backup owner that has all its sessions', () => {
  const { table } = settle(undefined, members('a', 'b'));
  const silent = participant('a', 'silent');
  const change = nextChange(situation(table, states(silent, participant('b'))));
  assert.equal(change?.kind, 'publish');
  assert.equal(slotCounts(change.table)[change.table.owners.indexOf('b')], SLOTS);
  const lacking = { ...participant('b'), lacking: new Set(Array.from({ length: SLOTS }, (_, slot) => slot)) };
  const late = { ...participant('b'), epoch: 0 };
  for (const heir of [lacking, late]) {
    const { table: after } = settle(table, states(silent, heir));
    assert.deepEqual(after.slots, table.slots);
  }
});

test('a sole owner is not replaced until it has exited', () => {
  const { table } = settle(undefined, members('a'));
  const silent = states(participant('a', 'silent'), participant('b'));
  assert.equal(nextChange(situation(table, silent))?.kind, undefined);
  assert.equal(nextChange(situation(table, members('b')))?.kind, 'publish');
});

test('an unresponsive backup owner may hold the last copy of sessions, so it is waited for', () => {
  const { table } = settle(undefined, members('a', 'b'));
  const left = states(participant('b', 'silent'), participant('c'));
  const change = nextChange(situation(table, left));
  if (change?.kind !== 'publish') return assert.equal(change, undefined);
  for (let slot = 0; slot < SLOTS; slot += 1)
    assert.ok(Object.values(assignmentOf(change.table, slot)).includes('b/1'), `slot ${slot}`);
});

test('an unfinished handoff is cancelled with its own epoch', () => {
  const { table } = settle(undefined, members('a', 'b'));
  const change = nextChange(situation(table, members('a', 'b'), { isFrozen: true }));
  assert.equal(change?.kind, 'publish');
  assert.equal(change.table.epoch, table.epoch + 1);
  assert.deepEqual(change.table.terms, table.terms);
});

test('an epoch that an instance already knows is never reused for another table', () => {
  const change = nextChange(situation(undefined, members('a', 'b'), { after: 41 }));
  assert.equal(change?.kind, 'publish');
  assert.equal(change.table.epoch, 42);
});

test('slots that are too busy are postponed', () => {
  const { table } = settle(undefined, members('a', 'b'));
  const more = members('a', 'b', 'c');
  const first = nextChange(situation(table, more));
  assert.equal(first?.kind, 'hand-over');
  const next = nextChange(situation(table, more, { postponed: new Set(first.slots) }));
  assert.equal(next?.kind, 'hand-over');
  assert.ok(!next.slots.some((slot) => first.slots.includes(slot)));
});

test('with no instance left the table stays', () => {
  const { table } = settle(undefined, members('a', 'b'));
  assert.equal(nextChange(situation(table, new Map()))?.kind, undefined);
});

test('after any history the table settles, with even shares and backup owners', async () => {
  const event = fc.record({
    kind: fc.constantFrom('add', 'leave', 'die', 'fall silent'),
    pick: fc.nat(100),
    settled: fc.nat(12),
  });
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 5 }), fc.integer({ min: 1, max: 6 }), (events, first) => {
      const all = members(...Array.from({ length: first }, (_, n) => `i${n}`));
      let { table } = settle(undefined, all);
      events.forEach(({ kind, pick, settled }, turn) => {
        const ids = [...all].filter(([, { state }]) => state === 'member').map(([id]) => id);
        const id = ids[pick % Math.max(1, ids.length)] ?? '';
        const one = all.get(id);
        if (kind === 'add' || ids.length < 2 || one === undefined)
          all.set(`j${turn}/1`, { ...participant(`j${turn}`), node: `n${pick % 3}` });
        else if (kind === 'leave') all.set(id, { ...one, state: 'leaving' });
        else if (kind === 'die') all.delete(id);
        else all.set(id, { ...one, state: 'silent' });
        for (let step = 0; step < settled; step += 1) {
          const change = nextChange(situation(table, all));
          if (change === undefined) break;
          const next = applied(change, table);
          checkChange(change, { before: table, after: next }, all);
          table = next;
        }
      });
      // Every unresponsive instance is eventually known to have exited.
      for (const [id, { state }] of all) if (state === 'silent') all.delete(id);
      table = settle(table, all).table;
      checkAtRest(table, all);
      assert.ok(!table.slots.includes(NOBODY));
    }),
    { numRuns: inSoak(60, 5) },
  );
});

test('a settled table is planned again only when a relevant input has changed', () => {
  const three = members('a', 'b', 'c');
  const { table: settled } = settle(undefined, three);
  let reads = 0;
  const table: ReplicatedTable = {
    ...settled,
    get slots() {
      reads += 1;
      return settled.slots;
    },
  };
  const a = participant('a');
  const b = participant('b');
  const c = participant('c');
  const changed = [
    situation(table, members('a', 'b')),
    situation(table, members('a', 'b', 'c', 'd')),
    situation(table, states(a, b, participant('c', 'leaving'))),
    situation(table, states(a, b, participant('c', 'silent'))),
    situation(table, states(a, b, { ...c, node: 'other' })),
    situation(table, states(a, b, { ...c, zone: 'other' })),
    situation(table, three, { isFrozen: true }),
    situation(table, three, { after: table.epoch + 1 }),
  ];
  for (const other of changed) {
    assert.equal(nextChange(situation(table, three)), undefined);
    const before = reads;
    assert.equal(nextChange(situation(table, states(a, b, { ...c, sessions: reads }))), undefined);
    assert.equal(reads, before);
    assert.notEqual(nextChange(other), undefined);
  }
  assert.equal(nextChange(situation(table, members('a', 'b', 'c', 'd'), { isBusy: true })), undefined);
  assert.notEqual(nextChange(situation(table, members('a', 'b', 'c', 'd'))), undefined);
});

test("a new controller leaves a canary's replicas in place until it knows the session formats", () => {
  const all = (known: Partial<Participant>): States =>
    states(
      ...['a', 'b'].map((id) => ({ ...participant(id), formatVersion: 1 })),
      ...['c', 'd'].map((id) => ({ ...participant(id), isNewVersion: true as const, ...known })),
    );
  let { table } = settle(undefined, members('a', 'b'));
  const next = (known: Partial<Participant>) =>
    nextChange(situation(table, all(known), { boundary: SLOTS / 2 }));
  for (let change; (change = next({ formatVersion: 2 })) !== undefined;) table = applied(change, table);
  assert.equal(next({ epoch: 0 }), undefined);
  assert.notEqual(next({}), undefined);
});
