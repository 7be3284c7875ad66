import assert from 'node:assert/strict';
import { appendFile, mkdtempDisposable, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { QueryLogs } from './query-logs.ts';

test('each line of a query log is passed on once, and the file stays small', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'holdfast-logs-'));
  const file = join(folder.path, 'slow.log');
  let output = '';
  const logs = new QueryLogs(folder.path, (text) => (output += text));
  const after = async (
    text: string,
    settings: Record<string, string> = { slow_query_log: 'ON' },
  ): Promise<string> => {
    output = '';
    await appendFile(file, text);
    await logs.forward(settings);
    return output;
  };
  assert.equal(await after('SELECT 1;\n', {}), '');
  assert.equal(await after("SELECT 'é"), 'SELECT 1;\n');
  assert.equal(await after("';\n"), "SELECT 'é';\n");
  assert.equal(await after(''), '');
  assert.equal((await stat(file)).size, 0);
  assert.match((await after('SELECT 2;\n'.repeat(500_000))).slice(-100), /skipped 805700 bytes/);
  assert.equal(await after('SELECT 3;\n'), 'SELECT 3;\n');
});
