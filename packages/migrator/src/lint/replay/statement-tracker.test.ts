import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MigrationStep } from '../../shadow/dry-run.ts';
import type { StatementSuccess, StatementOutcome } from './outcome.ts';
import { noRowChanges } from './row-changes.ts';
import { observeAfter, trackerOf, type StatementTracker } from './statement-tracker.ts';

const columns = ['id', 'mail', 'since'];

function rows(...values: readonly (readonly string[])[]): StatementSuccess {
  const names = columns.slice(0, values[0]?.length);
  const result = {
    columns: new Map(names.map((name) => [name, 'text'] as const)),
    rows: values.map((row) => Object.fromEntries(names.map((name, index) => [name, row[index] ?? null]))),
  };
  return { kind: 'done', warnings: [], results: [result], effect: [] };
}

const refused = (message: string): StatementOutcome => ({ kind: 'refused', code: 1054, message });

function begin(done: StatementSuccess): StatementTracker {
  const unstable = { columns: new Set<string>(), wholeResult: false, wholeEffect: false };
  const recorded = { statement: 'SELECT', parameters: [] };
  return trackerOf({ recorded, isOrdered: false, isWrite: false, done, unstable, tried: [] });
}

/** Returns the findings after each observation. Each step is V2__x.sql:LINE, counting from 1. */
function follow(
  tracker: StatementTracker,
  seen: readonly (StatementOutcome | { readonly data: StatementOutcome })[],
  isPlanOnly = false,
): string[] {
  const broken = seen.flatMap((one, index) => {
    const step = { file: { file: 'V2__x.sql' }, statement: { line: index + 1 } } as MigrationStep;
    const [observed, isData] = 'data' in one ? [one.data, true] : [one, false];
    return observeAfter(tracker, observed, {
      step,
      readable: new Set(),
      isData,
      rows: noRowChanges,
      isPlanOnly,
    });
  });
  return broken.map(
    ({ step, difference: { how }, until }) =>
      `${step.statement.line} ${how}${until === undefined ? '' : ` until ${until}`}`,
  );
}

const asBefore = rows(['1', 'a', '2020']);

test('a deviating statement is compared with its new behavior from then on, so each deviation is found once', () => {
  const other = rows(['1', 'a', '2020.000']);
  const missing = rows(['1', 'a']);
  assert.deepEqual(
    follow(begin(asBefore), [other, other, missing, refused('mail'), refused('mail'), refused('t')]),
    ['1 rows', '3 rows', '4 error', '6 error'],
  );
});

test('restored behavior closes every deviation since then', () => {
  assert.deepEqual(follow(begin(asBefore), [rows(['2', 'a', '2020']), refused('mail'), asBefore]), [
    '1 rows until V2__x.sql:3',
    '2 error until V2__x.sql:3',
  ]);
});

test('an error is closed once the statement works, even if it then behaves differently', () => {
  assert.deepEqual(follow(begin(asBefore), [refused('mail'), rows(['2', 'a', '2020'])]), [
    '1 error until V2__x.sql:2',
    '2 rows',
  ]);
});

test('inserted rows are tolerated, even if the statement was failing meanwhile', () => {
  const more = rows(['1', 'a', '2020'], ['2', 'b', '2021']);
  assert.deepEqual(follow(begin(asBefore), [{ data: more }, more]), []);
  assert.deepEqual(follow(begin(asBefore), [refused('v'), { data: refused('v') }, more]), [
    '1 error until V2__x.sql:3',
  ]);
  assert.deepEqual(follow(begin(asBefore), [more]), ['1 rows']);
});

test('columns that the migration added may be removed again', () => {
  assert.deepEqual(follow(begin(rows(['1', 'a'])), [rows(['1', 'a', '2020']), rows(['1', 'a'])]), []);
  assert.deepEqual(follow(begin(rows(['1', 'a'])), [rows(['2', 'a', '2020']), rows(['2', 'a'])]), ['1 rows']);
});

test('the same number of different rows is tolerated after a plan change, but not more or fewer', () => {
  const two = rows(['1', 'a', '2020'], ['2', 'b', '2021']);
  assert.deepEqual(follow(begin(asBefore), [rows(['2', 'b', '2021'])], true), []);
  assert.deepEqual(follow(begin(asBefore), [two], true), ['1 rows']);
  assert.deepEqual(follow(begin(asBefore), [rows(['1', 'a'])], true), ['1 rows']);
});
