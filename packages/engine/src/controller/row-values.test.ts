import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unquoted } from '@holdfast/base/text';
import { diagnose } from '@holdfast/mariadb-ha/testing';
import { failureText } from '@holdfast/migrator';
import { MigrationFailure, type MigrationFile, type Statement } from '@holdfast/migrator/testing';
import { HEALTHY, service } from '../../test/statuses.ts';
import { conditionsOf, published } from './conditions.ts';
import type { AppStatus } from './control.ts';
import { concernsOf } from './notify/concerns.ts';
import { nextIncidents, NO_INCIDENTS } from './notify/incidents.ts';

const WORDS = "Duplicate entry 'alice\n@example.org' for key 'email'";
const cause = Object.assign(new Error(WORDS), { errno: 1062 });
const statement = { line: 3, sql: "INSERT INTO members VALUES ('alice')" } as Statement;
const FAILURE = new MigrationFailure({ file: 'V2__x.sql' } as MigrationFile, statement, WORDS, { cause });
const CRASH = diagnose({ code: 1, signal: null, log: `[ERROR] Slave SQL: ${WORDS}` });

function told(changes: Partial<AppStatus>): string {
  const status = { ...HEALTHY, ...changes, state: 'failing' } as const;
  const concerns = concernsOf(status);
  const times = Array.from({ length: 70 }, (_, at) => at * 10_000);
  const { open } = times.reduce((before, now) => nextIncidents(before, concerns, now), NO_INCIDENTS);
  const result = { status, database: status.database, leaving: false, awaitsRouters: false };
  assert.equal(open.length, 1);
  return JSON.stringify([open, published(conditionsOf(result, false)).conditions]);
}

test("a failed migration is told with its file, line and error number, and the user who asks gets MariaDB's text", () => {
  const problem = failureText(FAILURE);
  const migrations = { ...HEALTHY.migrations, state: 'held', problem };
  assert.match(told({ migrations }), /"reason":"V2__x.sql:3: MariaDB's error 1062"/);
  assert.doesNotMatch(told({ migrations }), /alice|example/);
  assert.equal(unquoted(problem), FAILURE.message);
  const result = { status: { ...HEALTHY, migrations }, leaving: false, awaitsRouters: false };
  assert.ok(unquoted(published(conditionsOf(result, false)).stalledBecause ?? '').includes(WORDS));
});

test("a server's words are left out however its error was wrapped, and so is its log", () => {
  const wrapped = new Error(`they were stopped: ${WORDS}`, { cause: new Error('a step', { cause }) });
  for (const problem of [failureText(wrapped), CRASH])
    assert.doesNotMatch(told({ database: { topology: 'single', state: 'failed', problem } }), /alice/);
});

test('text that is not marked is told, so these checks can fail', () => {
  assert.match(told({ services: [service('web', { state: 'unready', problem: WORDS })] }), /alice/);
});
