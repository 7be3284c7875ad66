/** Runs `migrate lint` over the corpus of schema changes, on one shadow. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { readSession, type SqlSessionSettings } from '../src/connection/connect.ts';
import { observeBaseline, type ReplayBaseline } from '../src/lint/replay/baseline.ts';
import type { LintFinding } from '../src/lint/finding.ts';
import { openConnections, type LintContext } from '../src/lint/lint-context.ts';
import { lintSteps } from '../src/lint/lint-steps.ts';
import { lockRule } from '../src/lint/locking/lock-finding.ts';
import { tryStatement } from '../src/lint/locking/lock-trial.ts';
import type { Parameter, RecordedStatement } from '../src/lint/recording.ts';
import { standaloneSettings } from '../src/lint/lint-input.ts';
import type { MigrationStep } from '../src/shadow/dry-run.ts';
import { startShadow, type ShadowServer } from '../src/shadow/shadow-server.ts';
import { inSoak } from '@holdfast/testing/soak';
import { queriesOf, readCorpus, type CorpusChange, type CorpusQuery } from './corpus/corpus.ts';
import { lintFolder } from './lint-folder.ts';
import { isMariadb11, setOf } from './support.ts';

const copiesOnline = await isMariadb11();

const corpus = readCorpus();
/** Only every n-th change is tried, so that the test takes a few seconds. */
const STEP = inSoak(1, 8);
const schema = atOnce(corpus.schema);
const signal = new AbortController().signal;
const searchPath = process.env['PATH'] ?? '';
let shadow: ShadowServer;
let session: SqlSessionSettings;
let place: LintContext;
/** The baseline for the schema and queries that most changes share. */
let usual: ReplayBaseline;
const createDatabase = 'CREATE DATABASE app CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci';

// The shadow has to end before its folder is removed, and hooks run in their order.
after(() => shadow[Symbol.asyncDispose]());
const folder = await lintFolder();
before(async () => {
  const live = await standaloneSettings(searchPath);
  shadow = await startShadow({
    temporary: folder,
    searchPath,
    live: { ...live, database: 'app', createDatabase },
    signal,
  });
  session = await readSession(await shadow.connect());
  place = { ...(await openConnections(shadow, session)), database: 'app', session, signal };
  await prepare('');
  usual = await observe(corpus.queries);
});

/** Recreates the database. */
async function prepare(more: string): Promise<void> {
  await place.application.query(`DROP DATABASE app; ${createDatabase}; USE app`);
  await place.migrator.query('USE app');
  await place.application.query(schema);
  if (more !== '') await place.application.query(atOnce(more));
}

/** The statements of a file as one text for the server, which needs no delimiter for routines. */
function atOnce(text: string): string {
  return stepsOf(text)
    .map(({ statement }) => statement.sql)
    .join(';\n');
}

function stepsOf(text: string, phase = ''): MigrationStep[] {
  const set = setOf({ 'V1__change.sql': `${phase === 'contract' ? '-- holdfast: contract\n' : ''}${text}` });
  return set.files.flatMap((file) => file.statements.map((statement) => ({ file, statement })));
}

function observe(queries: Readonly<Record<string, CorpusQuery>>): Promise<ReplayBaseline> {
  const recorded = Object.entries(queries).map(([name, query]) => recordedOf(name, query));
  return observeBaseline(place.application, { database: 'app', signal }, recorded);
}

function recordedOf(name: string, { sql, params }: CorpusQuery): RecordedStatement {
  return { name, statement: sql, parameters: params.map(parameterOf) };
}

function parameterOf(parameter: CorpusQuery['params'][number]): Parameter {
  const [[type, value] = ['null', 'varchar']] = Object.entries(parameter);
  return type === 'null'
    ? { type: value as Parameter['type'], value: null }
    : { type: type as Parameter['type'], value };
}

async function lint(change: CorpusChange): Promise<readonly LintFinding[]> {
  await prepare(change.schema ?? '');
  const isUsual =
    change.schema === undefined && change.queries === undefined && change.replaces === undefined;
  const baseline = isUsual ? usual : await observe(queriesOf(corpus, change));
  assert.deepEqual(baseline.untried, []);
  return (await lintSteps(place, stepsOf(change.migration, change.phase), baseline)).findings;
}

/** Returns the queries that a change is known to affect but that no finding names. */
function unnamed(change: CorpusChange, findings: readonly LintFinding[]): string[] {
  const named = new Set(findings.flatMap(({ uses }) => uses.map(({ statement }) => statement)));
  // A sequence never returns the same value twice, so its rule names the sequence and not the queries.
  if (findings.some(({ rule }) => rule === 'restarts-sequence')) return [];
  return Object.keys(change.breaks ?? {}).filter((query) => !named.has(query));
}

test('every breaking change of the corpus is found with all affected queries, and no safe one is flagged', async (context) => {
  const missed: string[] = [];
  const alarms: string[] = [];
  const queries: string[] = [];
  const tried = [...corpus.changes].filter((_, index) => index % STEP === 0);
  for (const [name, change] of tried) {
    const errors = (await lint(change)).filter(({ severity }) => severity === 'error');
    if (change.verdict === 'breaking' && errors.length === 0) missed.push(name);
    if (change.verdict === 'safe' && errors.length > 0) alarms.push(name);
    queries.push(...unnamed(change, errors).map((query) => `${name}: ${query}`));
  }
  context.diagnostic(
    `${tried.length} changes, missed: ${missed.join(', ')}; false alarms: ${alarms.join(', ')}`,
  );
  assert.deepEqual(missed, []);
  assert.deepEqual(queries, []);
  assert.deepEqual(alarms, []);
});

const RANGE =
  'PARTITION BY RANGE (id) (PARTITION p0 VALUES LESS THAN (10), PARTITION p1 VALUES LESS THAN (20))';
/** The rules agree with how long a concurrent writer waited on a table of 80,000 rows. `more` ends the CREATE TABLE. */
const LOCKS: readonly (readonly [sql: string, rule: string | undefined, more?: string])[] = [
  ['DROP INDEX by_a ON t', undefined],
  [
    'SET STATEMENT lock_wait_timeout = 5 FOR DROP INDEX IF EXISTS `by_a` ON locks.t WAIT 5 -- unused',
    undefined,
  ],
  ['DROP INDEX `PRIMARY` ON t', copiesOnline ? 'rebuilds-table' : 'copies-table'],
  ['DROP INDEX nothing ON t', 'fails'],
  ['CREATE INDEX i ON t (c) LOCK=NONE', undefined],
  ['CREATE INDEX i ON t (c) LOCK DEFAULT', undefined],
  ['CREATE INDEX i ON t (c) ALGORITHM=INPLACE LOCK=SHARED', 'blocks-writes'],
  ['ALTER TABLE t LOCK = EXCLUSIVE, ADD INDEX (c)', 'blocks-writes'],
  ['ALTER TABLE t DROP INDEX by_a, LOCK=SHARED', undefined],
  ["ALTER TABLE t ADD INDEX (c) COMMENT 'LOCK=SHARED'", undefined],
  ['ALTER TABLE t ADD x INT, LOCK=EXCLUSIVE', undefined],
  ['ALTER TABLE t FORCE, LOCK=SHARED', 'copies-table'],
  ['ALTER TABLE t ADD INDEX (c), ALGORITHM=INSTANT', 'fails'],
  ['ALTER TABLE t ADD FULLTEXT (c), LOCK=NONE', copiesOnline ? 'rebuilds-table' : 'fails'],
  ['OPTIMIZE TABLE t', 'rebuilds-table'],
  ['OPTIMIZE TABLE t', 'copies-table', '; CREATE FULLTEXT INDEX f ON t (c)'],
  ['ALTER TABLE t ADD PARTITION (PARTITION p2 VALUES LESS THAN (30))', undefined, RANGE],
  ['ALTER TABLE t DROP PARTITION p0', undefined, RANGE],
  ['ALTER TABLE t TRUNCATE PARTITION p0, p1', undefined, RANGE],
  ['ALTER TABLE t REMOVE PARTITIONING', 'copies-table', RANGE],
  [`ALTER TABLE t ${RANGE}`, 'copies-table'],
  ['ALTER TABLE t ADD PARTITION PARTITIONS 1', 'copies-table', 'PARTITION BY HASH (id) PARTITIONS 2'],
];

test('a statement is said to block writes exactly if it does, however it is written', async () => {
  await place.application.query('CREATE DATABASE locks; USE locks');
  await place.migrator.query('USE locks');
  const found = [];
  for (const [sql, , more = ''] of LOCKS) {
    await place.application.query(
      `CREATE OR REPLACE TABLE t (id INT PRIMARY KEY, a INT, c VARCHAR(9), KEY by_a (a)) ${more}`,
    );
    const trial = await tryStatement(place.migrator, sql);
    found.push([sql, trial.error ? 'fails' : lockRule(trial, false)]);
  }
  assert.deepEqual(
    found,
    LOCKS.map(([sql, rule]) => [sql, rule]),
  );
});
