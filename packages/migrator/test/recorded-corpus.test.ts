/**
 * Runs `migrate lint` over a sample of the corpus, with a real recording and its synthetic values instead of
 * hand-written queries. HOLDFAST_RECORDED_CHANGES sets the number of changes.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { lintMigrations } from '../src/lint/lint-migrations.ts';
import type { StatementRecording } from '../src/lint/recording.ts';
import { parameterValue, readCorpus, type CorpusChange } from './corpus/corpus.ts';
import { lintFolder } from './lint-folder.ts';
import { recordedDuring } from './recorded.ts';
import { setOf, sharedServer, withDatabase } from './support.ts';

const corpus = readCorpus();
const searchPath = process.env['PATH'] ?? '';
const signal = new AbortController().signal;
const wanted = Number(process.env['HOLDFAST_RECORDED_CHANGES'] ?? '2');

/** Synthetic values cannot reveal these: a difference in letter case, and rows of only one category. */
const notShown = new Set(['case-sensitive-key', 'filter-view']);

const server = await sharedServer();
const temporary = await lintFolder();

/** Changes of the common schema for which the common queries are sent, spread over the corpus. */
function sample(): (readonly [string, CorpusChange])[] {
  const usual = [...corpus.changes].filter(
    ([, { schema, queries, replaces }]) => (schema ?? queries ?? replaces) === undefined,
  );
  const step = Math.max(1, usual.length / wanted);
  return usual.filter((_, index) => Math.floor(index / step) !== Math.floor((index - 1) / step));
}

/** Sends every query of the corpus as the application while it is recorded. */
async function recordCorpus(url: string): Promise<StatementRecording> {
  const application = await createConnection({ ...connectionOptions(url), dateStrings: true });
  try {
    const { statements } = await recordedDuring(server.url(), async () => {
      for (const { sql, params } of Object.values(corpus.queries)) {
        await application.query('START TRANSACTION');
        await application.execute(sql, params.map(parameterValue));
        await application.query('ROLLBACK');
      }
    });
    return { statements, rows: [] };
  } finally {
    application.destroy();
  }
}

test('a recording finds what breaks, and no more', () =>
  withDatabase(server, async ({ run, serviceUrl }) => {
    await run(setOf({ 'V1__schema.sql': corpus.schema }));
    const recording = await recordCorpus(serviceUrl);
    // Statements from inside routines and triggers are not recorded.
    assert.equal(recording.statements.length, Object.keys(corpus.queries).length);
    const wrong: string[] = [];
    for (const [name, { migration, phase, verdict }] of sample()) {
      const mark = phase === 'contract' ? '-- holdfast: contract\n' : '';
      const set = setOf({ 'V1__schema.sql': corpus.schema, 'V2__change.sql': `${mark}${migration}` });
      const shadow = { temporary, searchPath };
      const { findings } = await lintMigrations({ set, from: '1', shadow, recording, signal });
      const isFound = findings.some(({ severity }) => severity === 'error');
      if (isFound !== (verdict === 'breaking')) wrong.push(name);
    }
    assert.deepEqual(
      wrong.filter((name) => !notShown.has(name)),
      [],
    );
  }));
