/**
 * A member with errant transactions is re-cloned. They are saved to a file, and reported until that file is removed.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { begin, deafenReplicas, endAgent } from './by-topology.ts';
import { connected, isAnybody } from './connected.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { keepsWrites } from './under-writes.ts';
import { until } from '@holdfast/testing/command';

/** Resolves with the file once the member replicates again and reports it. */
async function reported(database: ReplicatedDatabase, id: string): Promise<string> {
  let file: string | undefined;
  await until(
    () => `${id} tells what only it had: ${database.logs()}`,
    async () => {
      const { problem = '', applies } = (await database.stateOf(id)) ?? {};
      file = /errant transactions.* see (\S+\.sql)/.exec(problem)?.[1];
      return applies === true && file !== undefined;
    },
  );
  return file ?? assert.fail();
}

async function rowsOf(connection: Connection, sql: string): Promise<unknown> {
  return (await connection.query({ sql, rowsAsArray: true }))[0];
}

test('a replica has errant transactions', () =>
  keepsWrites(async (database) => {
    await database.complete();
    const { primary, standby } = await database.healthy();
    const { id } = database.members.find((one) => ![primary, standby?.id].includes(one.id)) ?? assert.fail();
    const replica = await connected(database, id, 'holdfast');
    // These errant writes, as an operator might make them, span two binary log files.
    await replica.query('STOP SLAVE');
    await replica.query('CREATE TABLE app.astray (note TEXT)');
    await replica.query('FLUSH LOCAL BINARY LOGS');
    await replica.query("INSERT INTO app.astray VALUES ('at the wrong place')");
    await replica.query('START SLAVE');
    replica.destroy();

    const file = await reported(database, id);
    const text = await readFile(file, 'utf8');
    assert.match(text, /^-- Transactions that this server had and db-\d had not: 2,/);
    assert.match(text, /CREATE TABLE app.astray[^]*### +@1='at the wrong place'/);
    assert.doesNotMatch(text, /`written`/, 'what all have is not in it');
    assert.equal((await stat(file)).mode & 0o777, 0o600);
    assert.ok(existsSync(join(database.folder, id, 'data.replaced')), 'its data is kept beside it');
    const again = await connected(database, id);
    assert.deepEqual(await rowsOf(again, "SHOW TABLES LIKE 'astray'"), []);
    again.destroy();

    await rm(file);
    await until(`${id} tells of it no more`, async () => (await database.stateOf(id))?.problem === undefined);
  }));

test('a waiting commit that KILL QUERY releases frees no other write, and is saved when its primary dies', async () => {
  await using database = await ReplicatedDatabase.create();
  await begin(database);
  await database.complete();
  const { primary, epoch } = await database.healthy();
  const id = primary ?? assert.fail();
  const admin = await connected(database, id, 'holdfast');
  const first = await connected(database, id);
  const second = await connected(database, id);
  const resume = await deafenReplicas(database);
  let isLetThrough = false;
  first.query('INSERT INTO written VALUES (4711)').then(
    () => (isLetThrough = true),
    () => undefined,
  );
  // A heartbeat may wait before it.
  const waiting =
    "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'";
  await until(
    () => `MariaDB tells its client that the write is made: ${database.logs()}`,
    async () => {
      for (const [thread] of (await rowsOf(admin, waiting)) as number[][])
        await admin.query('KILL QUERY ?', [thread]).catch(() => undefined);
      return isLetThrough;
    },
  );
  const later = second.query('INSERT INTO written VALUES (4712)').then(
    () => 'made',
    () => 'cut',
  );
  await until(
    'the next write waits',
    async () => (await isAnybody(admin, '4712')) && isAnybody(admin, 'semi-sync ACK'),
  );
  await endAgent(database, id, 'SIGKILL');
  assert.equal(await later, 'cut');

  resume();
  const next = await connected(database, (await database.changed(epoch)).primary ?? '');
  assert.deepEqual(await rowsOf(next, 'SELECT id FROM written'), []);
  next.destroy();
  database.start(id);
  const text = await readFile(await reported(database, id), 'utf8');
  assert.match(text, /INSERT INTO `app`.`written`[^]*@1=4711/);
  const writes = text.split('### INSERT INTO `app`').length - 1;
  assert.match(text, new RegExp(`had not: ${writes},`), 'heartbeats do not count');
});
