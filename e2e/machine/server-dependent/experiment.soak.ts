/**
 * Finds out which schema changes give another server other values, and checks that the classifier knows each of them. It
 * prints the outcomes, from which the table in docs/guides/migrations.md is made.
 */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { whyServerDependent } from '@holdfast/mariadb/compare';
import { CHANGES } from './changes.ts';
import { onGalera, onReplication, type Outcomes } from './experiment.ts';

function missed(outcomes: Outcomes, isGalera: boolean, classify = whyServerDependent): string[] {
  return CHANGES.filter(({ sql, session = '' }, at) => {
    const changedSettings = session.match(/^\w+/) ?? [];
    return outcomes[at] === 'differs' && classify(sql, { isGalera, changedSettings }) === undefined;
  }).map(({ sql, session = '' }) => `${session} ${sql}`);
}

function show(t: TestContext, columns: Readonly<Record<string, Outcomes>>): void {
  t.diagnostic(Object.keys(columns).join(', '));
  for (const [at, { sql, session = '', isUnordered }] of CHANGES.entries()) {
    const cells = Object.values(columns).map((outcomes) => outcomes[at]?.padEnd(7));
    t.diagnostic([...cells, sql, session, isUnordered ? 'without a key' : ''].join(' '));
  }
}

const onlyUuid: typeof whyServerDependent = (sql) =>
  sql.includes('UUID()') ? whyServerDependent(sql) : undefined;

test('every change that differs on a replica or in a replay is known to depend on the server', async (t) => {
  const columns = await onReplication();
  show(t, columns);
  assert.deepEqual(missed(columns.replica, false), []);
  assert.deepEqual(missed(columns.replay, false), []);
  assert.match(missed(columns.replay, false, onlyUuid).join('\n'), /RAND\(\)[^]*IGNORE/);
});

test('every change that differs on a Galera member is known to depend on the server', async (t) => {
  const galera = await onGalera();
  show(t, { galera });
  assert.deepEqual(missed(galera, true), []);
  assert.match(
    missed(galera, false).join('\n'),
    /CURRENT_TIMESTAMP\(6\)/,
    'the rules for replication are not enough',
  );
});
