/** A real donor whose clone has blocked all writes is freed, or else killed. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { guardDonor } from '../src/galera/hung-donor.ts';
import type { MemberServer } from '../src/cluster/member.ts';
import { begin } from './by-topology.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { ServerSession } from '@holdfast/mariadb';
import { until } from '@holdfast/testing/command';

const ADMIN = { user: 'holdfast', password: 'password of holdfast' };
const TIMEOUT = 60_000;

test('a donor whose clone has blocked all writes is killed', async () => {
  await using database = await ReplicatedDatabase.create();
  database.start('db-1');
  await database.want('db-1');
  await until(
    () => `it takes writes: ${database.logs()}`,
    async () => (await database.lease()).state === 'active',
  );
  const connect = (): Promise<ServerSession> =>
    ServerSession.open(join(database.folder, 'db-1-run', 'mariadb.sock'), ADMIN, TIMEOUT);
  const writer = await connect();
  const copier = await connect();
  await writer.run('CREATE TABLE app.waits (id INT)', 'SET GLOBAL rpl_semi_sync_master_enabled = 1');
  const writing = writer.run('INSERT INTO app.waits VALUES (1)').catch(() => undefined);
  const WAITS = "SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'";
  await until('the write waits', async () => (await copier.rows(WAITS)).length > 0);
  const stages = ['START', 'FLUSH', 'BLOCK_DDL', 'BLOCK_COMMIT'].map((stage) => `BACKUP STAGE ${stage}`);
  const copying = copier.run(...stages).catch(() => undefined);

  const said: string[] = [];
  const kill = (): void => database.killServer('db-1');
  const server = { connect, kill } as unknown as MemberServer;
  await guardDonor(
    server,
    { admin: ADMIN, log: (line) => void said.push(line) },
    AbortSignal.timeout(TIMEOUT),
  );
  assert.match(said.join('\n'), /a clone of its data has blocked all writes/);
  await Promise.all([writing, copying]);
});

/**
 * Makes a schema change wait for a backup's lock. Galera aborts the backup instead if its connection is not idle, so another one
 * watches. It may still be finishing its last statement, and then the attempt is repeated.
 */
async function changeBehindBackup(
  connect: () => Promise<ServerSession>,
  writer: ServerSession,
  table: string,
) {
  const watcher = await connect();
  const has = async (condition: string): Promise<boolean> =>
    (await watcher.rows(`SELECT 1 FROM information_schema.PROCESSLIST WHERE ${condition}`)).length > 0;
  for (let attempt = 1; attempt <= 5; attempt += 1) {
    const copier = await connect();
    const id = await copier.text('CONNECTION_ID()');
    await copier.run('BACKUP STAGE START', 'BACKUP STAGE BLOCK_DDL');
    const changing = writer.run(`CREATE OR REPLACE TABLE ${table} (id INT PRIMARY KEY)`);
    const isAborted = async (): Promise<boolean> => !(await has(`ID = ${id} AND COMMAND <> 'Killed'`));
    await until(
      'the schema change waits, or has aborted the backup',
      async () => (await has("STATE = 'Waiting for backup lock'")) || isAborted(),
    );
    if (!(await isAborted())) {
      watcher.close();
      return { copier, changing };
    }
    copier.close();
    await changing;
  }
  return assert.fail('the schema change has aborted every backup');
}

test("on Galera, a schema change that arrives just before a backup's pause runs first", async () => {
  await using database = await ReplicatedDatabase.create(3, { isGalera: true });
  await begin(database);
  await database.complete();
  const connect = (id: string): Promise<ServerSession> =>
    ServerSession.open(join(database.folder, `${id}-run`, 'mariadb.sock'), ADMIN, TIMEOUT);
  const { primary, standby } = await database.healthy();
  const writer = await connect(primary ?? '');
  for (const [at, donor] of [primary ?? '', standby?.id ?? ''].entries()) {
    const server = { connect: () => connect(donor), kill: assert.fail } as unknown as MemberServer;
    const over = new AbortController();
    const guarding = guardDonor(server, { admin: ADMIN, log: () => undefined }, over.signal);
    const { copier, changing } = await changeBehindBackup(() => connect(donor), writer, `app.late${at}`);
    await assert.rejects(copier.run('BACKUP STAGE BLOCK_COMMIT'));
    over.abort();
    await Promise.all([changing, guarding]);
    await writer.run(`INSERT INTO app.late${at} VALUES (1)`);
    const reader = await connect(donor);
    await reader.run('SET wsrep_sync_wait = 1');
    assert.equal(await reader.text(`(SELECT COUNT(*) FROM app.late${at})`), '1');
    assert.match(await reader.text('@@wsrep_mode'), /BF_ABORT_MARIABACKUP/);
    reader.close();
  }
  writer.close();
});
