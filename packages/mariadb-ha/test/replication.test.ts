/**
 * Tests a real replicated database under writes. Whatever is killed, every acknowledged write survives, and no second
 * primary acknowledges anything.
 */
import assert from 'node:assert/strict';
import { readFile, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { LogReader, makeTables } from '@holdfast/ledger/testing';
import { connectionOptions } from '@holdfast/mariadb';
import { serverPaths } from '../src/server/server-config.ts';
import { binlogsIn } from '../src/storage/disk-watch.ts';
import type { ReplicatedDatabase } from './replicated.ts';
import { keepsWrites } from './under-writes.ts';
import { assertOnlyInnodb } from './unsafe-engines.ts';
import { until } from '@holdfast/testing/command';

/** Each server has its own accounts, whose privileges follow its tables. */
async function mayMakeSure(database: ReplicatedDatabase, primary: string): Promise<void> {
  const service = await createConnection(connectionOptions(database.url(primary)));
  await until('a service may say that its table is to be there', () =>
    service.query('CREATE TABLE IF NOT EXISTS written (id INT)').then(
      () => true,
      () => false,
    ),
  );
  service.destroy();
}

/** An erasure of a ledger's payload reaches the end of the chain, and no server's binary log gets the payload or the salt again. */
async function erasesWithoutLogging(database: ReplicatedDatabase, primary: string): Promise<void> {
  const url = database.url(primary, 'holdfast-migrator');
  const payload = 'Ann, 12 Long Road';
  const salt = 'sixteen-of-salt!';
  const migrator = await createConnection(connectionOptions(url));
  await makeTables(migrator);
  await migrator.query("INSERT INTO holdfast_ledger_item VALUES (1, 'people', 'a', 0, ?)", [payload]);
  await migrator.query("INSERT INTO holdfast_ledger_entry VALUES ('people', 1, 1, 1, ?, '')", [salt]);
  await migrator.query("INSERT INTO holdfast_ledger_head VALUES ('people', 1, 1, 1, '')");
  await migrator.end();
  const copiesOnceItIs = async (expected: string | null): Promise<number[]> => {
    const counts = [];
    for (const { id } of database.members) {
      const reader = new LogReader(database.url(id, 'holdfast-migrator'));
      await until(
        () => `${id} has the payload ${expected}`,
        async () => (await reader.entries('people', 1, 1).catch(() => []))[0]?.payload === expected,
      );
      await reader.close();
      const { data } = serverPaths(join(database.folder, id));
      const files = await Promise.all(
        (await binlogsIn(data)).map(({ name }) => readFile(join(data, name), 'latin1')),
      );
      counts.push(...[payload, salt].map((text) => files.join('').split(text).length - 1));
    }
    return counts;
  };
  const before = await copiesOnceItIs(payload);
  assert.ok(before.every((count) => count > 0));
  const reader = new LogReader(url);
  assert.ok(await reader.erase('people', 1));
  await reader.close();
  assert.deepEqual(await copiesOnceItIs(null), before);
}

/** Writes would wait for a new standby if the server stopped first. */
async function passesRoleOn(database: ReplicatedDatabase): Promise<void> {
  await database.complete();
  const { id } = (await database.healthy()).standby ?? assert.fail();
  const agent = database.agents.get(id) ?? assert.fail();
  agent.kill('SIGTERM');
  await agent.ended;
  assert.match(agent.output(), /resigns as the standby[^]*has the role now/);
  assert.notEqual((await database.healthy()).standby?.id, id);
  // A power cut can leave the file like this.
  await truncate(join(serverPaths(join(database.folder, id)).data, 'master.info'));
  database.start(id);
}

test('a standby that stops passes its role on, and a primary that is killed fails over and loses nothing', async () => {
  await keepsWrites(async (database, writers) => {
    await passesRoleOn(database);
    await database.complete();
    const first = await database.healthy();
    await erasesWithoutLogging(database, first.primary ?? '');
    await assertOnlyInnodb(database, first.primary ?? '');
    process.kill(database.serverOf(first.primary ?? ''), 'SIGKILL');
    await database.changed(first.epoch);
    await writers.goOn();
    const second = await database.healthy();
    assert.notEqual(second.primary, first.primary);
    await mayMakeSure(database, second.primary ?? '');
  });
});
