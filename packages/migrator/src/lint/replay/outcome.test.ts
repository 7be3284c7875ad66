import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TextRow } from './effect.ts';
import {
  differences,
  instability,
  type ComparisonRules,
  type BehaviorChange,
  type StatementSuccess,
  type ValueKind,
} from './outcome.ts';

const compared: ComparisonRules = {
  isOrdered: false,
  unstable: { columns: new Set(), wholeResult: false, wholeEffect: false },
  readable: new Set(['t', 't.id', 't.name']),
};

function read(rows: readonly TextRow[], kind: ValueKind = 'text'): StatementSuccess {
  const columns = new Map(Object.keys(rows[0] ?? { name: '' }).map((name) => [name, kind] as const));
  return { kind: 'done', warnings: [], results: [{ columns, rows }], effect: [] };
}

function wrote(cells: TextRow, affected = 1): StatementSuccess {
  const effect = [{ table: 't', action: 'insert', key: { id: cells['id'] ?? null }, cells }] as const;
  return { kind: 'done', warnings: [], results: [], affected, effect };
}

const difference = (...seen: Parameters<typeof differences>): BehaviorChange | undefined =>
  differences(...seen)[0];

const a = { name: 'a' };
const b = { name: 'b' };

test('additional columns are tolerated, and so is a different order without ORDER BY', () => {
  assert.equal(difference(compared, read([a, b]), read([b, a])), undefined);
  assert.equal(difference(compared, read([a]), read([{ name: 'a', more: 'x' }])), undefined);
  const ordered = { ...compared, isOrdered: true };
  assert.equal(difference(ordered, read([a, b]), read([b, a]))?.detail, 'returns the rows in another order');
});

test('a missing column and a changed column type are detected without any rows', () => {
  assert.equal(difference(compared, read([], 'date'), read([], 'datetime'))?.how, 'rows');
  assert.match(
    difference(compared, read([a]), read([{ other: 'a' }]))?.detail ?? '',
    /column name is missing/,
  );
});

test('additional rows are distinguished from different rows', () => {
  assert.equal(difference(compared, read([a]), read([a, b]))?.isMore, true);
  assert.equal(difference(compared, read([a]), read([b, b]))?.isMore, false);
  assert.equal(difference(compared, read([a, b]), read([a]))?.isMore, false);
});

test('a changed write is detected by its effect on the columns that can still be read', () => {
  const before = wrote({ id: '1', name: 'a', gone: 'x' });
  assert.equal(difference(compared, before, wrote({ id: '1', name: 'a' })), undefined);
  assert.equal(difference(compared, before, wrote({ id: '1', name: 'b' }))?.how, 'effect');
  assert.equal(difference(compared, before, wrote({ id: '1', name: 'a' }, 2))?.how, 'effect');
});

test('what differs between two runs on the same schema is not compared', () => {
  const unstable = instability(wrote({ id: '1', name: 'a' }), wrote({ id: '2', name: 'a' }));
  assert.deepEqual([...unstable.columns], ['t.id']);
  const before = wrote({ id: '2', name: 'a' });
  assert.equal(difference({ ...compared, unstable }, before, wrote({ id: '9', name: 'a' })), undefined);
});

test('errors and new warnings are detected, and earlier warnings are not', () => {
  const refused = { kind: 'refused', code: 1054, message: 'Unknown column' } as const;
  assert.deepEqual(difference(compared, read([a]), refused), {
    how: 'error',
    code: 1054,
    detail: 'Unknown column',
  });
  const warned = { ...read([a]), warnings: [1265] };
  assert.equal(difference(compared, read([a]), warned)?.how, 'warning');
  assert.equal(difference(compared, warned, warned), undefined);
});
