/**
 * Runs random schema changes and writes. Afterwards every server and a restore must equal the primary, without anybody's
 * help, and by a dump that shares no code with Holdfast's checksums. HOLDFAST_SEED chooses the statements.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { pollUntil } from '@holdfast/base';
import { connectionOptions } from '@holdfast/mariadb';
import { createShop, mark, must, start } from '@holdfast/backup/testing/shop';
import { countOf } from '@holdfast/migrator/testing/counts';
import type { AppFolder } from '@holdfast/machine/testing/app-folder';
import { adminUrls, untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import { differingTables, independentDump, type Dump } from '../support/independent-dump.ts';
import { randomFrom } from '@holdfast/testing/random';
import { RandomStatements, type Step } from './random-statements.ts';

const SEED = countOf('SEED', 1);
const ROUNDS = countOf('RANDOM_CHANGE_ROUNDS', 1);
/** The server refuses many random changes, so a round draws until enough were accepted. */
const CHANGES_EACH_ROUND = 6;
const MOST_DRAWS = 200;
const WRITES_EACH_CHANGE = 3;
/** Long enough to re-clone two servers, one after the other. */
const SETTLE_TIMEOUT_MS = 240_000;

/** Returns whether the server accepted the step. */
async function run(app: AppFolder, { setting, sql }: Step): Promise<boolean> {
  try {
    await write(app, `SET ${setting}`, sql);
    return true;
  } catch (error) {
    if (error instanceof Error && 'sqlState' in error) return false;
    throw error;
  }
}

async function primaryDump(app: AppFolder): Promise<Dump> {
  return independentDump((await adminUrls(app))[0] ?? '');
}

/** Returns the tables in which any server differs from `expected`. */
async function differences(app: AppFolder, expected: Dump): Promise<string[]> {
  const dumps = await Promise.all((await adminUrls(app)).map(independentDump));
  assert.equal(dumps.length, 3);
  return dumps.flatMap((dump) => differingTables(expected, dump));
}

async function untilEqual(app: AppFolder, expected: Dump, signal: AbortSignal): Promise<void> {
  let found: string[] = [];
  const isEqual = async (): Promise<true | undefined> => {
    found = await differences(app, expected).catch((error: unknown) => [String(error)]);
    return (found.length === 0 && (await app.status()).database.comparison?.state === 'equal') || undefined;
  };
  const isSettled = await pollUntil(isEqual, { interval: 1_000, timeout: SETTLE_TIMEOUT_MS, signal });
  assert.ok(isSettled, `${found.join(', ')}: ${JSON.stringify((await app.status()).database)}`);
  await untilRedundant(app);
}

for (const topology of ['replication', 'galera']) {
  test(`${topology}: after random changes, every server and a restore equal the primary (seed ${SEED})`, async (t) => {
    await using app = await createShop({ database: `topology: ${topology}` });
    await start(app);
    await untilRedundant(app);
    const statements = new RandomStatements(randomFrom(SEED));
    for (const { sql } of statements.first()) await write(app, sql);
    for (let round = 0; round < ROUNDS; round += 1) {
      for (let drawn = 0, accepted = 0; accepted < CHANGES_EACH_ROUND; drawn += 1) {
        assert.ok(drawn < MOST_DRAWS, `only ${accepted} changes were accepted`);
        const change = statements.change();
        const writes = Array.from({ length: WRITES_EACH_CHANGE }, () => statements.write());
        const [isAccepted] = await Promise.all([change, ...writes].map((step) => run(app, step)));
        t.diagnostic(`${isAccepted === true ? '' : 'refused: '}SET ${change.setting}; ${change.sql}`);
        accepted += Number(isAccepted);
      }
      const expected = await primaryDump(app);
      await untilEqual(app, expected, t.signal);
      await must(app, 'database', 'verify');
      const time = await mark(app);
      await write(app, 'DROP TABLE t1');
      await must(app, 'restore', '--to', time, '--yes');
      await untilEqual(app, expected, t.signal);
    }

    // The broken variant: one server's FLOAT differs in a digit that MariaDB does not print.
    await write(
      app,
      'CREATE TABLE secret (id INT PRIMARY KEY, f FLOAT)',
      'INSERT INTO secret VALUES (1, 1234567)',
    );
    const expected = await primaryDump(app);
    await untilEqual(app, expected, t.signal);
    const replica = await createConnection(connectionOptions((await adminUrls(app))[2] ?? ''));
    await replica.query('SET sql_log_bin = 0, wsrep_on = OFF');
    await replica.query('UPDATE secret SET f = 1234568');
    await replica.end();
    assert.deepEqual(await differences(app, expected), ['secret']);
    const { code, stdout, stderr } = await app.run(['database', 'verify']);
    assert.match(stdout + stderr, /shop\.secret/);
    assert.equal(code, 1);
  });
}
