/** A real donor whose clone has blocked all writes is detected. Here an unacknowledged write blocks the clone. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { killHungDonor } from '../../src/database/galera/hung-donor.ts';
import type { MemberServer } from '../../src/database/cluster/member.ts';
import { ServerSession } from '../../src/database/server/server-session.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { until } from './command.ts';

const ADMIN = { user: 'holdfast', password: 'password of holdfast' };
const TIMEOUT = 60_000;

test('a donor whose clone has blocked all writes is killed', async () => {
  await using database = await ReplicatedDatabase.create();
  database.start('db-1');
  await database.want('db-1');
  await until(
    () => `it takes writes: ${database.told()}`,
    async () => (await database.lease()).state === 'active',
  );
  const connect = (): Promise<ServerSession> =>
    ServerSession.open(join(database.folder, 'db-1-run', 'mariadb.sock'), ADMIN, TIMEOUT);
  const [writer, copier] = [await connect(), await connect()];
  await writer.run('CREATE TABLE app.waits (id INT)', 'SET GLOBAL rpl_semi_sync_master_enabled = 1');
  const writing = writer.run('INSERT INTO app.waits VALUES (1)').catch(() => undefined);
  const WAITS = "SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'";
  await until(
    () => 'the write waits',
    async () => (await copier.rows(WAITS)).length > 0,
  );
  const stages = ['START', 'FLUSH', 'BLOCK_DDL', 'BLOCK_COMMIT'].map((stage) => `BACKUP STAGE ${stage}`);
  const copying = copier.run(...stages).catch(() => undefined);

  const said: string[] = [];
  const kill = (): void => database.killServer('db-1');
  const server = { connect, kill } as unknown as MemberServer;
  await killHungDonor(
    server,
    { admin: ADMIN, log: (line) => void said.push(line) },
    AbortSignal.timeout(TIMEOUT),
  );
  assert.match(said.join('\n'), /a clone of its data has blocked all writes/);
  await Promise.all([writing, copying]);
});
