/** The servers of one database use TLS among themselves, and accept only peers that have their certificate. */
import assert from 'node:assert/strict';
import { cp, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { query, succeeds } from '../operations/database.ts';
import { connectionOptions } from '@holdfast/mariadb';
import { GROUP_CERTIFICATE } from '@holdfast/mariadb-ha/accounts';
import { ReplicatedDatabase } from '@holdfast/mariadb-ha/testing/replicated';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import { until } from '@holdfast/testing/command';
import { Wiretap } from './wiretap.ts';

function ask(database: ReplicatedDatabase, id: string, sql: string): Promise<unknown[]> {
  return query(database.url(id, 'holdfast-migrator'), sql);
}

/** Stops an agent and its server, and starts it again. */
async function restart(
  database: ReplicatedDatabase,
  id: string,
  { accounts, isNew = false }: { readonly accounts?: string; readonly isNew?: boolean } = {},
): Promise<void> {
  database.agents.get(id)?.kill('SIGKILL');
  await database.agents.get(id)?.ended;
  if (isNew) await rm(join(database.folder, id), { recursive: true });
  database.start(id, accounts === undefined ? {} : { accounts });
}

/** @returns a folder with the same accounts and another certificate */
async function accountsWith(database: ReplicatedDatabase, certificate: string): Promise<string> {
  const folder = await mkdtemp(join(database.folder, 'accounts-'));
  await cp(join(database.folder, 'accounts'), folder, { recursive: true });
  await writeFile(join(folder, GROUP_CERTIFICATE), certificate);
  return folder;
}

async function write(database: ReplicatedDatabase, id: string, text: string): Promise<void> {
  await until(
    () => `${id} takes writes\n${database.logs()}`,
    () => succeeds(ask(database, id, 'CREATE TABLE IF NOT EXISTS noted (text VARCHAR(99) PRIMARY KEY)')),
  );
  await ask(database, id, `INSERT INTO noted VALUES ('${text}')`);
}

async function gets(database: ReplicatedDatabase, id: string, text: string): Promise<void> {
  await until(
    () => `${id} has what ${text}\n${database.logs()}`,
    () =>
      ask(database, id, `SELECT 1 FROM noted WHERE text = '${text}'`).then(
        (rows) => rows.length === 1,
        () => false,
      ),
  );
}

test('no data or password is sent in clear, and another certificate gets nothing', async () => {
  using network = new Wiretap();
  const reach = (port: number): Promise<number> => network.reach(port);
  await using database = await ReplicatedDatabase.create(2, { reachedAt: reach, agentReachedAt: reach });
  database.start('db-1');
  database.start('db-2');
  const { epoch } = await database.healthy();
  await write(database, 'db-1', 'was written first');
  await gets(database, 'db-2', 'was written first');

  await restart(database, 'db-1');
  await database.changed(epoch);
  await database.healthy();
  await write(database, 'db-2', 'was read');
  await gets(database, 'db-1', 'was read');
  await restart(database, 'db-1', { isNew: true });
  await gets(database, 'db-1', 'was read');
  await until(
    () => `the network hears what is no secret\n${database.logs()}`,
    async () => network.hasHeard('mysql_native_password'),
  );
  await database.complete();
  for (const text of ['was written first', 'was read', 'password of', '"role":'])
    assert.equal(network.hasHeard(text), false, text);

  const replica = connectionOptions(database.url('db-2', 'holdfast-replica-db-1'));
  await assert.rejects(createConnection({ ...replica, database: '' }), { code: 'ER_ACCESS_DENIED_ERROR' });
  const { agentPort } = database.members[1] ?? {};
  const headers = { authorization: 'Bearer password of holdfast-replica-db-1' };
  const refused = await fetch(`http://127.0.0.1:${agentPort ?? 0}/copy`, { headers });
  assert.equal(refused.status, 403, 'the password alone is not enough');
  assert.equal((await fetch(`http://127.0.0.1:${agentPort ?? 0}/logged`)).status, 403);

  const accounts = await accountsWith(database, makeGroupCertificate());
  await restart(database, 'db-1', { accounts });
  await until(
    () => `a replica says that it can't read\n${database.logs()}`,
    async () => /its certificate differs/.test((await database.stateOf('db-1'))?.problem ?? ''),
  );
  await restart(database, 'db-1', { accounts, isNew: true });
  await until(
    () => `a new one gets no copy\n${database.logs()}`,
    () => /can't reach db-2: its certificate differs/.test(database.logs()),
  );
  assert.equal((await database.stateOf('db-1'))?.data?.hasData, false);
});
