import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MigrationProgress } from '@holdfast/migrator';
import { MigrationLines } from './migration-lines.ts';

const place = { version: '1', file: 'V1__a.sql', line: 3 };
const statement = (index: number): MigrationProgress => ({
  kind: 'statement',
  statements: 3,
  statement: index,
  ...place,
});

test('a file has one line, and a statement one only when it takes long or is blocked', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const lines: string[] = [];
  {
    using progress = new MigrationLines((line) => lines.push(line));
    progress.tell(statement(1));
    t.mock.timers.tick(900);
    progress.tell(statement(2));
    t.mock.timers.tick(1_100);
    progress.tell(statement(3));
    progress.tell({ kind: 'blocked', ...place, statement: 3, attempt: 1, reason: 'a lock' });
    progress.tell({ kind: 'applied', version: '1', file: 'V1__a.sql', durationMs: 2_000 });
    progress.tell(statement(1));
  }
  t.mock.timers.tick(5_000);
  assert.deepEqual(lines, [
    'V1__a.sql:3: statement 2 of 3',
    'V1__a.sql:3: blocked (a lock), attempt 1',
    'V1__a.sql applied in 2000 ms',
  ]);
});
