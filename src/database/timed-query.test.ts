import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { timedQuery } from './timed-query.ts';

const answering = (answer: Promise<unknown>): Connection =>
  ({ query: () => answer }) as unknown as Connection;
const silent = answering(new Promise(() => undefined));

test('a query returns, or fails on its timeout or when its connection closes', async () => {
  const rows = [{ one: 1 }];
  const question = { sql: 'SELECT 1 AS one', timeout: 60_000 };
  assert.deepEqual(await timedQuery(answering(Promise.resolve([rows])), question), rows);
  await assert.rejects(timedQuery(silent, { ...question, timeout: 1 }), /no response within 1 ms/);
  const closing = new AbortController();
  const asked = timedQuery(silent, { ...question, closed: closing.signal });
  closing.abort();
  await assert.rejects(asked, { message: 'the connection was closed', fatal: true });
  assert.ok(!process.getActiveResourcesInfo().includes('Timeout'), 'nothing keeps the process alive');
});
