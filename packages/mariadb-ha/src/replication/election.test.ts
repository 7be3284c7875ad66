import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { NO_LEASE, type DatabaseLease } from '../cluster/lease.ts';
import { blockedText, type DataReport } from '../recovery/data-report.ts';
import { elect } from './election.ts';

const IDS = ['a', 'b', 'c'];
const LEASE: DatabaseLease = {
  ...NO_LEASE,
  primary: 'a',
  standby: { id: 'b', life: 'x' },
  epoch: 4,
  history: 'h',
  position: '0-1-50',
};
const EMPTY: DataReport = { hasData: false, position: null };

const at = (sequence: number, more: Partial<DataReport> = {}): DataReport => ({
  hasData: true,
  history: 'h',
  epoch: 4,
  position: `0-1-${sequence}`,
  ...more,
});
const membersOf = (reports: readonly (DataReport | undefined)[]) =>
  IDS.map((id, index) => ({ id, data: reports[index] }));

/** The id of the winner, `new ID` for a new history, or `ask`. */
function winner(reports: readonly (DataReport | undefined)[], lease: Partial<DatabaseLease> = {}): string {
  const result = elect({ ...LEASE, ...lease }, membersOf(reports));
  if (result.kind === 'ask') return 'ask';
  return result.kind === 'begin' ? `new ${result.id}` : result.id;
}

test('with one bad volume the winner has every acknowledged write, and no operator is needed', async () => {
  const sequence = fc.integer({ min: 0, max: 60 });
  const bad = fc.oneof(
    fc.constant(EMPTY),
    sequence.map((older) => at(older)),
    fc.integer({ min: 0, max: 900 }).map((other) => at(other, { history: 'other', epoch: 9 })),
    fc.constant(at(61, { damage: 'a page' })),
    fc.constant<DataReport>({ hasData: true, history: 'h', damage: 'no start', position: null }),
  );
  await fc.assert(
    fc.property(
      fc.tuple(bad, fc.nat(2), sequence, fc.nat(3), fc.boolean()),
      ([spoiled, index, third, tail, isNamed]) => {
        const reports = [at(61 + tail), at(61), at(third)].with(index, spoiled);
        const report = reports[IDS.indexOf(winner(reports, isNamed ? {} : { standby: null }))];
        assert.ok(report !== undefined && report !== spoiled && Number(report.position?.slice(4)) >= 61);
      },
    ),
  );
});

test('a restarted member waits for every member that may have a later write', () => {
  assert.equal(winner([at(70), undefined, at(70)]), 'ask');
  assert.equal(winner([undefined, at(70), at(70)]), 'ask');
  assert.equal(winner([at(70), at(70), undefined]), 'a');
  assert.equal(winner([at(70), at(70), undefined], { standby: null }), 'ask');
  assert.equal(winner([at(70, { hasAll: true }), undefined, undefined]), 'a');
  assert.equal(winner([at(70), undefined, undefined], { standby: null, alone: true }), 'a');
});

test('when both copies of the last writes may be gone, the operator decides', () => {
  assert.equal(winner([EMPTY, EMPTY, at(70)]), 'ask');
  assert.equal(winner([EMPTY, at(40), at(70)]), 'ask');
  assert.equal(winner([at(40), at(45), at(45)]), 'ask');
  assert.equal(winner([EMPTY, at(70, { lacksRelayLog: true }), at(70)]), 'ask');
  assert.equal(winner([EMPTY, at(70), at(70)], { standby: null, alone: true }), 'ask');
  assert.equal(winner([EMPTY, EMPTY, at(70)], { blocked: 'why', wanted: 'c' }), 'new c');
  assert.equal(
    winner([EMPTY, EMPTY, at(70)], { wanted: 'c' }),
    'ask',
    'a planned switchover is no such decision',
  );
});

test('the unacknowledged tail of a former primary does not outrank later writes', () => {
  const after = { primary: 'b', standby: null, position: '0-1-50' };
  assert.equal(winner([at(58, { epoch: 3 }), EMPTY, at(0, { position: '0-2-53' })], after), 'c');
});

test('a database is initialized only when every member is empty and there is no record of it', () => {
  assert.equal(winner([EMPTY, EMPTY, EMPTY], NO_LEASE), 'new a');
  assert.equal(winner([EMPTY, EMPTY, undefined], NO_LEASE), 'ask');
  assert.equal(winner([EMPTY, at(70), at(70)], NO_LEASE), 'ask');
  assert.equal(winner([{ ...EMPTY, recordMismatch: 'it has existed' }, EMPTY, EMPTY], NO_LEASE), 'ask');
  assert.equal(winner([EMPTY, EMPTY, EMPTY]), 'ask');
  assert.equal(winner([{ hasData: true, position: null }, undefined, undefined], NO_LEASE), 'new a');
});

test('a lost, outdated or foreign lease is not trusted', () => {
  assert.equal(winner([at(69), at(70), at(60)], NO_LEASE), 'b');
  const later = at(0, { position: '0-3-90', epoch: 5 });
  assert.equal(winner([at(70), at(70), later]), 'c');
  assert.equal(winner([at(95), at(70), later]), 'ask');
  assert.equal(winner([at(70, { history: 'other' }), at(70), at(70)], { history: 'other' }), 'ask');
});

test('a table that is broken on every member does not stop the database', () => {
  assert.equal(winner([0, 1, 2].map(() => at(70, { damage: 'the table t cannot be read' }))), 'a');
});

test('the message for the operator lists every position and the command', () => {
  const text = blockedText(
    { kind: 'ask', why: 'why' },
    membersOf([EMPTY, undefined, at(70, { history: 'other' })]),
    'h',
  );
  assert.match(text, /a: empty; b: does not respond; c: 0-1-70, from another database.*switchover --to ID$/);
});

test('stale members from before a single-server period do not block a return to several servers', () => {
  const reports = [{ hasData: true, position: null }, at(70, { epoch: 9 }), at(70, { epoch: 9 })];
  assert.equal(winner(reports, NO_LEASE), 'new a');
  const opening = {
    ...NO_LEASE,
    primary: 'a',
    state: 'promoting',
    epoch: 1,
    alone: true,
    history: 'next',
  } as const;
  assert.equal(winner(reports, opening), 'new a');
  assert.equal(
    winner(reports.with(0, at(80, { epoch: 9 })), opening),
    'a',
    'this lease is older than its primary',
  );
});
