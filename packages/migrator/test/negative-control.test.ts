/** A control for the kill tests: they must catch a migrator that writes its journal too late. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { randomFrom } from '@holdfast/testing/random';
import { Killed, migrateCarelessly } from './careless-migrator.ts';
import { countingFiles, countingStatements, requireAppliedOnce } from './counting-set.ts';
import { setOf, sharedServer, withDatabase, type TestDatabase } from './support.ts';

const rounds = 12;
const random = randomFrom(1);
const set = setOf(countingFiles);

const server = await sharedServer();

/** Runs it on its own connection, which a kill closes too. */
async function run({ url }: TestDatabase, mayGoOn: () => boolean): Promise<void> {
  const connection = await createConnection(connectionOptions(url));
  try {
    await migrateCarelessly(connection, set, mayGoOn);
  } finally {
    connection.destroy();
  }
}

/**
 * Kills it at a random step, lets another run resume, and checks the result.
 * @returns whether the check found a problem
 */
async function isCaught(): Promise<boolean> {
  let caught = false;
  await withDatabase(server, async (database) => {
    caught = await isWrong(database);
  });
  return caught;
}

async function isWrong(database: TestDatabase): Promise<boolean> {
  let left = 1 + Math.floor(random.next() * 3 * countingStatements);
  await assert.rejects(
    run(database, () => (left -= 1) > 0),
    Killed,
  );
  try {
    await run(database, () => true);
    await requireAppliedOnce(database.rows);
    return false;
  } catch {
    // The server rejects a statement that cannot run twice. One that can is caught by its result.
    return true;
  }
}

test('without kills the checks find nothing wrong', () =>
  withDatabase(server, async (database) => {
    await run(database, () => true);
    await requireAppliedOnce(database.rows);
  }));

test(`a migrator that writes its journal after the execution is caught within ${rounds} kills`, async () => {
  let kills = 1;
  while (kills <= rounds && !(await isCaught())) kills += 1;
  assert.ok(kills <= rounds);
});
