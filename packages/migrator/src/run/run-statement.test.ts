import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settle, type MigrationContext, type StatementTask } from './run-statement.ts';

test('a schema change that read_only meets after its start is left to the next run, because it may be applied', async () => {
  const task = {
    file: { file: 'V1__a.sql' },
    statement: { sql: 'ALTER TABLE t ADD a INT' },
  } as StatementTask;
  const isRecordedAsFailed = async (errno: number, hasBegun: boolean): Promise<boolean> => {
    let isFailed = false;
    const journal = { hasBegun: async () => hasBegun, failed: async () => (isFailed = true) };
    const work = { journal, connection: { query: async () => [[]] } } as unknown as MigrationContext;
    await settle(work, task, {
      error: Object.assign(new Error('--read-only option'), { errno }),
      expected: { before: 'a' },
    });
    return isFailed;
  };
  assert.equal(await isRecordedAsFailed(1290, true), false);
  assert.equal(await isRecordedAsFailed(1290, false), true);
  assert.equal(await isRecordedAsFailed(1205, true), true);
});
