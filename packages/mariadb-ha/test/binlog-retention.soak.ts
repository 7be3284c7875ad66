/** Binary logs stay within their share of small volumes on real servers, and rotating them often loses nothing. */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { volumeOf } from '../src/server/volume.ts';
import { binlogsIn } from '../src/storage/disk-watch.ts';
import { begin } from './by-topology.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { SmallDisk } from './small-disk.ts';
import { ServerSession } from '@holdfast/mariadb';
import { until } from '@holdfast/testing/command';
import { whileDown } from './volumes.ts';

const MIB = 1_048_576;
const ADMIN = { user: 'holdfast', password: 'password of holdfast' };
const QUERY_TIMEOUT_MS = 60_000;
const WAITING = "SELECT 1 FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'";

/** Three members on volumes of 500 MiB each, on which logs are rotated at 2 MiB. */
async function onSmallVolumes(stack: AsyncDisposableStack) {
  const database = stack.use(await ReplicatedDatabase.create());
  for (const { id } of database.members) stack.use(await SmallDisk.at(join(database.folder, id)));
  await begin(database);
  await database.complete();
  const sessionAt = async (id: string): Promise<ServerSession> =>
    stack.adopt(
      await ServerSession.open(join(database.folder, `${id}-run`, 'mariadb.sock'), ADMIN, QUERY_TIMEOUT_MS),
      (session) => session.close(),
    );
  const lease = await database.healthy();
  const primary = lease.primary ?? '';
  const standby = lease.standby?.id ?? '';
  const writer = await sessionAt(primary);
  await writer.run('CREATE TABLE app.blobs (id INT PRIMARY KEY, content LONGBLOB)');
  const logsOf = (id: string) => binlogsIn(join(database.folder, id, 'data'));
  const clones = (): number => database.logs().match(/clones/g)?.length ?? 0;
  const allHave = async (count: number): Promise<void> => {
    await database.complete();
    for (const { id } of database.members) {
      const session = await sessionAt(id);
      await until(
        () => `${id} has ${count} rows: ${database.logs()}`,
        async () => Number(await session.text('(SELECT COUNT(*) FROM app.blobs)')) === count,
      );
    }
  };
  return { database, lease, primary, standby, writer, sessionAt, logsOf, clones, allHave };
}

test('every member purges its binary logs, purges more on a volume that fills up, and then warns', async () => {
  await using stack = new AsyncDisposableStack();
  const { database, writer, logsOf, clones, allHave } = await onSmallVolumes(stack);
  const clonesBefore = clones();
  const fitInto = (id: string, most: number): Promise<void> =>
    until(
      () => `the logs of ${id} take at most ${most} bytes: ${database.logs()}`,
      async () =>
        (await logsOf(id).catch(() => [{ size: Infinity }])).reduce((sum, { size }) => sum + size, 0) <= most,
    );
  for (let n = 0; n < 300; n += 1)
    await writer.run(`REPLACE INTO app.blobs VALUES (1, REPEAT(CHAR(65 + ${n % 2}), 250000))`);
  await writer.run("INSERT INTO app.blobs VALUES (2, 'last')");
  await allHave(2);
  for (const { id } of database.members) {
    await fitInto(id, 100 * MIB);
    assert.notEqual((await logsOf(id))[0]?.name, 'binlog.000001');
    assert.equal((await database.stateOf(id))?.warnings, undefined);
  }

  const folder = join(database.folder, 'db-3');
  const { free = 0 } = (await volumeOf(folder)) ?? {};
  const relayLogs = (await readdir(join(folder, 'data'))).filter((name) => /^relay\.\d+$/.test(name));
  const relayed = relayLogs.reduce((sum, name) => sum + statSync(join(folder, 'data', name)).size, 0);
  assert.ok(relayed < 10 * MIB, `the relay logs take ${relayed} bytes`);
  const logged = (await logsOf('db-3')).reduce((sum, { size }) => sum + size, 0);
  await writeFile(join(folder, 'other-1'), Buffer.alloc(free - 30 * MIB));
  await fitInto('db-3', (logged + 31 * MIB) / 3);
  await until('it warns', async () =>
    /its volume is \d+ % full/.test(String((await database.stateOf('db-3'))?.warnings)),
  );
  assert.equal(clones(), clonesBefore, database.logs());
});

test('a commit that rotates the log still waits for its acknowledgement, and a purge does not wait with it', async () => {
  await using stack = new AsyncDisposableStack();
  const { database, primary, writer, sessionAt, logsOf, allHave } = await onSmallVolumes(stack);
  const watcher = await sessionAt(primary);
  for (const id of [1, 2]) await writer.run(`INSERT INTO app.blobs VALUES (${id}, REPEAT('a', 3000000))`);
  await allHave(2);
  const last = (await logsOf(primary)).at(-1)?.name ?? '';
  const replicas = database.members.filter(({ id }) => id !== primary).map(({ id }) => database.serverOf(id));
  // A heartbeat that waited first would keep this commit out of the log, so the commit is prepared before the replicas stop.
  await writer.run('BEGIN', "INSERT INTO app.blobs VALUES (3, REPEAT('a', 3000000))");
  for (const pid of replicas) process.kill(pid, 'SIGSTOP');
  const commit = writer.run('COMMIT');
  try {
    await until(
      'the log is rotated while a commit waits',
      async () => (await logsOf(primary)).at(-1)?.name !== last && (await watcher.rows(WAITING)).length > 0,
    );
    await watcher.rows('PURGE BINARY LOGS TO ?', [last]);
    assert.equal(await watcher.text('(SELECT COUNT(*) FROM app.blobs)'), '2');
  } finally {
    for (const pid of replicas) process.kill(pid, 'SIGCONT');
  }
  await commit;
  await allHave(3);
});

test('a standby that restarts replays transactions that are larger than a binary log', async () => {
  await using stack = new AsyncDisposableStack();
  const { database, primary, standby, writer, sessionAt, allHave } = await onSmallVolumes(stack);
  const insert = (first: number): Promise<void> =>
    writer.run(`INSERT INTO app.blobs SELECT seq, REPEAT('a', 50000) FROM app.seq_${first}_to_${first + 99}`);
  await writer.run('USE app');
  await insert(1);
  await allHave(100);
  // The standby acknowledges the next transactions, and can't apply them.
  await (await sessionAt(standby)).run('LOCK TABLES app.blobs READ');
  await insert(101);
  await insert(201);
  const { epoch } = await database.lease();
  // A restarted standby waits for the former primary, which must then have nothing to offer.
  await whileDown(database, [primary, standby], () =>
    rm(join(database.folder, primary, 'data'), { recursive: true }),
  );
  assert.equal((await database.changed(epoch)).primary, standby);
  assert.equal(await (await sessionAt(standby)).text('(SELECT COUNT(*) FROM app.blobs)'), '300');
});
