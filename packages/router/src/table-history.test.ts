import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { SLOTS, type Member } from '@holdfast/sessions/protocol';
import type { ReplicatedTable } from './handoff/replicated-table.ts';
import { nextChange } from './handoff/next-change.ts';
import { movedSlots, ownerOfSlot, type OwnerTable } from './owner-table.ts';
import {
  latestLoss,
  movesOf,
  parseHistory,
  parseHistoryText,
  withChange,
  type SlotMove,
  type TableChange,
} from './table-history.ts';
import { maglevTable } from './tables/maglev.ts';
import { equallyWeighted, type MakeTable } from './tables/member.ts';
import { steadyTable } from './tables/steady.ts';
import { inSoak } from '@holdfast/testing/soak';

function scenes(
  counts: readonly number[],
  make: MakeTable = steadyTable,
): { tables: OwnerTable[]; history: TableChange[] } {
  const tables: OwnerTable[] = [];
  let history: TableChange[] = [];
  for (const [n, count] of counts.entries()) {
    const before = tables.at(-1);
    const ids = Array.from({ length: count }, (_, index) => `login-${index + 1}`);
    const after = make(before, 'login', equallyWeighted(ids));
    if (after === before) continue;
    history = parseHistory(withChange(history, before, after, { at: 1_000 * n, reason: `${count} owners` }));
    tables.push(after);
  }
  return { tables, history };
}

test('a slot’s moves match the tables, as far back as is known', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.nat(5), { minLength: 1, maxLength: 8 }),
      fc.array(fc.nat(SLOTS - 1), { minLength: 20, maxLength: 20 }),
      (counts, slots) => {
        const { tables, history } = scenes(counts);
        const last = tables.at(-1);
        if (last === undefined) return;
        for (const slot of slots) {
          const owners = [null, ...tables.map((table) => ownerOfSlot(table, slot) ?? null)];
          const expected = tables
            .map(({ epoch }, n) => ({ epoch, from: owners[n], to: owners[n + 1] }))
            .filter(({ from, to }) => from !== to)
            .toReversed();
          const slotMoves: readonly SlotMove[] = movesOf(history, last, slot);
          const shown = slotMoves.map(({ epoch, from, to }) => ({ epoch, from, to }));
          assert.deepEqual(shown, expected);
        }
      },
    ),
    { numRuns: inSoak(200, 5), seed: 3, endOnFailure: true },
  );
});

test('a change records its time, its reason, and the slots that moved between each pair', () => {
  const [latest, first] = scenes([1, 2]).history;
  assert.deepEqual(latest?.flows, [{ from: 'login-1', to: 'login-2', slots: 32_768 }]);
  assert.deepEqual(
    [latest?.epoch, latest?.at, latest?.reason, latest?.moved],
    [2, 1_000, '2 owners', 32_768],
  );
  assert.deepEqual(first?.flows, [{ from: null, to: 'login-1', slots: SLOTS }]);
});

test('a history is bounded, and the oldest changes lose their per-slot data first', () => {
  const counts = Array.from({ length: 60 }, (_, n) => 2 + (n % 4));
  const { history } = scenes(counts, maglevTable);
  assert.equal(history.length, 40);
  assert.ok(JSON.stringify(history).length < 110 * 1024, `${JSON.stringify(history).length} characters`);
  assert.notEqual(history[0]?.former, undefined);
  assert.equal(history.at(-1)?.former, undefined);
});

test('a change without moves is not recorded, and one that never became active is dropped', () => {
  const { tables, history } = scenes([1, 2]);
  const [first, second] = tables;
  assert.ok(first !== undefined && second !== undefined);
  assert.deepEqual(withChange(history, second, { ...second, epoch: 3 }, { at: 0, reason: 'x' }), history);
  const instead = withChange(history, first, { ...second, epoch: 2 }, { at: 9, reason: 'instead' });
  assert.deepEqual(
    instead.map(({ epoch, reason }) => [epoch, reason]),
    [
      [2, 'instead'],
      [1, '1 owners'],
    ],
  );
});

/** Returns two instances with handoff, in the given run. */
function pair(run: number): Member[] {
  return ['login-1', 'login-2'].map((id) => ({ id, incarnation: `${id}/${run}`, url: 'u', http: 'h' }));
}

function copied(before: ReplicatedTable | undefined, members: readonly Member[]): ReplicatedTable {
  const participants = new Map(
    members.map((member) => [
      member.incarnation,
      { member, state: 'member' as const, epoch: 1, lacking: new Set<number>() },
    ]),
  );
  const stepSizes = { atLeast: 1, atMost: 1 };
  const idle = { isBusy: false, isFrozen: false, postponed: new Set<number>(), stepSizes, after: 0 };
  const change = nextChange({ service: 'login', active: before, participants, ...idle });
  return change?.kind === 'publish' ? change.table : assert.fail('a table follows');
}

test('lost sessions are recorded though instances of the same names own the same slots', () => {
  const first = copied(undefined, pair(1));
  const second = copied(first, pair(2));
  assert.equal(movedSlots(first, second), 0);
  const history = parseHistory(withChange([], first, second, { at: 5, reason: 'both have ended' }));
  assert.deepEqual([history[0]?.moved, history[0]?.lost], [0, SLOTS]);
  assert.deepEqual(latestLoss(history), { epoch: 2, at: 5, reason: 'both have ended', slots: SLOTS });
  const owner = ownerOfSlot(second, 7) ?? null;
  const move = { epoch: 2, at: 5, reason: 'both have ended', from: owner, to: owner, lost: true };
  assert.deepEqual(movesOf(history, second, 7), [move]);
});

test("nothing is lost while one of a slot's two instances is alive", () => {
  const first = copied(undefined, pair(1));
  const [, survivor] = pair(1);
  assert.ok(survivor !== undefined);
  const second = copied(first, [survivor]);
  const history = withChange([], first, second, { at: 5, reason: 'login-1 has ended' });
  assert.ok((history[0]?.moved ?? 0) > 0);
  assert.equal(latestLoss(history), undefined);
});

/** Returns the table after the slots from `first` to `last` have moved to login-3. */
function handedOver(before: OwnerTable, first: number, last: number): OwnerTable {
  const slots = before.slots.slice().fill(2, first, last + 1);
  return { ...before, epoch: before.epoch + 1, owners: ['login-1', 'login-2', 'login-3'], slots };
}

test('the steps of one change are one record, as long as no slot moves again', () => {
  const before = steadyTable(undefined, 'login', equallyWeighted(['login-1', 'login-2']));
  const second = handedOver(before, 0, 9);
  const third = handedOver(second, 10, 29);
  const reason = '{to} gets its share';
  const one = withChange([], before, second, { at: 1_000, reason });
  const both = withChange(one, second, third, { at: 2_000, reason });
  assert.deepEqual(
    both.map(({ firstEpoch, epoch, at, moved }) => [firstEpoch, epoch, at, moved]),
    [[2, 3, 2_000, 30]],
  );
  for (const slot of [0, 29]) {
    const move = { epoch: 3, firstEpoch: 2, at: 2_000, reason: 'login-3 gets its share' };
    assert.deepEqual(movesOf(both, third, slot), [
      { ...move, from: ownerOfSlot(before, slot), to: 'login-3' },
    ]);
  }
  const back = { ...before, epoch: 4 };
  assert.equal(withChange(both, third, back, { at: 3_000, reason }).length, 2, 'they move back');
  assert.equal(withChange(one, second, third, { at: 60_000, reason }).length, 2, 'long afterwards');
  assert.equal(withChange(one, second, third, { at: 2_000, reason: 'another' }).length, 2);
});

test('a corrupt history counts as empty', () => {
  const { tables, history } = scenes([1, 2]);
  const [, table] = tables;
  assert.ok(table !== undefined);
  for (const text of [undefined, '', '{', '7', '[{"epoch":1}]']) assert.deepEqual(parseHistoryText(text), []);
  const bad = history.map((change) => ({ ...change, former: { owners: [], slots: 'AAAA' } }));
  assert.deepEqual(movesOf(bad, table, 7), []);
});
