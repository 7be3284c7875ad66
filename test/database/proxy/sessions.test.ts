/** What an application sees of the SQL proxy in each situation, with a real server. The connections to it use TLS. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, afterEach, before, beforeEach, test } from 'node:test';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeGroupCertificate } from '../../../src/database/cluster/group-certificate.ts';
import { MOST_WAITING } from '../../../src/database/proxy/waiting-room.ts';
import { testAccounts } from '../../support/mariadb.ts';
import { randomFrom } from '../../support/random.ts';
import { until } from '../command.ts';
import { ACCOUNT, ProxiedServer } from './proxied-server.ts';
import { bytes, Closed, describe, int32, RawClient } from './raw-client.ts';

let [proxied, client, folder] = [] as unknown as [ProxiedServer, RawClient, string];
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'holdfast-proxy-'));
  const pem = join(folder, 'server.pem');
  await writeFile(pem, makeGroupCertificate());
  proxied = await ProxiedServer.start([`--ssl-cert=${pem}`, `--ssl-key=${pem}`], true);
});
after(async () => {
  await proxied.close();
  await rm(folder, { recursive: true });
});
beforeEach(async () => {
  await proxied.admin.query(
    'DROP DATABASE app; CREATE DATABASE app; USE app; CREATE TABLE t (id INT PRIMARY KEY)',
  );
  client = await proxied.open();
});
afterEach(async () => {
  proxied.offer('open');
  for (const session of proxied.proxy.sessions) session.close();
  for (const { id } of await proxied.running())
    await proxied.admin.query(`KILL ${id}`).catch(() => undefined);
});

const rows = async (): Promise<unknown> =>
  (await proxied.admin.query<RowDataPacket[]>('SELECT COUNT(*) AS n FROM t'))[0][0]?.['n'];
const isRunning = (text: string): Promise<void> =>
  until(`${text} runs`, async () => (await proxied.running()).some(({ info }) => info?.includes(text)));
const waits = (count: number): Promise<void> =>
  until('they wait', () => proxied.proxy.counts.waiting === count);

test("the client has the server's own connection id, keeps it, and its statements are encrypted", async () => {
  assert.deepEqual(
    (await proxied.running()).map(({ id }) => id).filter((id) => id === client.id),
    [client.id],
  );
  await proxied.move();
  assert.equal(await client.value('SELECT CONNECTION_ID()'), String(client.id));
  assert.match(
    await client.value(
      `SELECT VARIABLE_VALUE FROM information_schema.SESSION_STATUS WHERE VARIABLE_NAME = 'Ssl_version'`,
    ),
    /^TLS/,
  );
});

test('a drain lets an open transaction finish, and holds the next one', async () => {
  await client.query('BEGIN');
  let isDrained = false;
  const draining = proxied.feed.drainServer().then(() => (isDrained = true));
  await client.query('INSERT INTO t VALUES (1)');
  assert.equal(isDrained, false);
  await client.query('COMMIT');
  await draining;
  const next = client.value('SELECT COUNT(*) FROM t');
  await waits(1);
  proxied.feed.resume();
  assert.equal(await next, '1');
});

test('a transaction that outlasts the drain is rolled back with error 1213, and its connection stays', async () => {
  await client.query(`SET time_zone = '+03:00'; BEGIN; INSERT INTO t VALUES (1)`);
  const draining = proxied.feed.drainServer();
  proxied.skipped += 6_000;
  await draining;
  const commit = client.value('COMMIT');
  await waits(1);
  proxied.offer('closed');
  assert.match(await commit, /^error 1213/);
  proxied.feed.resume();
  proxied.offer('open');
  assert.equal(await client.value('SELECT @@time_zone'), '+03:00');
  assert.equal(await rows(), 0);
  assert.match(
    proxied.logged.join('\n'),
    new RegExp(`rolls back the transaction of connection ${client.id} .*lost its role`),
  );
});

test('after a crash in a transaction, the status shows it until a statement gets error 1213', async () => {
  await client.query('BEGIN; INSERT INTO t VALUES (1)');
  await proxied.crash();
  assert.equal((await client.run(bytes([0x0e])))[0]?.readUInt16LE(3), 3);
  assert.equal((await client.run(bytes([0x16], 'SELECT 1'))).at(-1)?.readUInt16LE(3), 3);
  assert.match(await client.value('INSERT INTO t VALUES (2)'), /^error 1213/);
  assert.equal(await client.value('SELECT @@in_transaction'), '0');
  assert.equal(await rows(), 0);
});

test('a statement in flight gets error 1213 in a transaction, and closes the connection if it may have committed', async () => {
  const interrupted = async (setup: string, sql: string): Promise<string> => {
    const own = await proxied.open();
    await own.query(setup);
    const response = own
      .value(sql)
      .catch((error: unknown) => (error instanceof Closed ? 'closed' : String(error)));
    await isRunning('VALUES (9)');
    await proxied.crash();
    return (await response).slice(0, 10);
  };
  const blocked = 'INSERT INTO t VALUES (9)';
  await proxied.admin.query(
    `CREATE PROCEDURE commits() SQL SECURITY INVOKER BEGIN INSERT INTO t VALUES (5); COMMIT; ${blocked}; END; BEGIN; ${blocked}`,
  );
  assert.equal(await interrupted('BEGIN', blocked), 'error 1213');
  assert.equal(await interrupted('SET autocommit = 0', blocked), 'error 1213');
  assert.equal(await interrupted('DO 0', blocked), 'closed');
  assert.equal(await interrupted('BEGIN', 'CALL commits()'), 'closed');
  assert.equal(await interrupted('BEGIN', `COMMIT; ${blocked}`), 'closed');
  await proxied.admin.query('ROLLBACK');
  assert.equal(await rows(), 1);
});

test('state that cannot move closes the connection, also if a routine has made it', async () => {
  await proxied.admin.query(`CREATE FUNCTION locks() RETURNS INT RETURN GET_LOCK(CONCAT(UUID()), 0);
    CREATE PROCEDURE assigns() SELECT 1 INTO @a; CREATE PROCEDURE fails() BEGIN CREATE TEMPORARY TABLE s (a INT); SIGNAL SQLSTATE '45000'; END`);
  const leaving = [
    'SET @a = 1',
    'SELECT @a := 1',
    'CREATE TEMPORARY TABLE s (a INT)',
    `PREPARE s FROM 'DO 0'`,
    'HANDLER t OPEN',
    'DO locks()',
    'CALL assigns()',
    'CALL fails()',
  ];
  for (const change of ['move', 'crash'] as const) {
    const clients = await Promise.all(leaving.map(() => proxied.open()));
    await Promise.all(clients.map((one, index) => one.query(leaving[index] ?? '')));
    await proxied[change]();
    for (const [index, one] of clients.entries())
      await assert.rejects(one.query('SELECT 1'), Closed, `${change}: ${leaving[index]}`);
  }
});

test('a released lock, a failed statement and such routines do not keep a connection from a planned move', async () => {
  await proxied.admin.query(
    'CREATE PROCEDURE reports() BEGIN CREATE TEMPORARY TABLE s (a INT); SET @a = 1; END',
  );
  for (const sql of [
    `DO GET_LOCK('a', 0)`,
    `DO RELEASE_LOCK('a')`,
    'INSERT INTO t VALUES (1), (1)',
    `SELECT 'a@b', @unset IS NULL`,
  ])
    await client.query(sql);
  await proxied.move();
  assert.equal(await client.value('SELECT 1'), '1');
});

test('a paused server slows statements down and cuts nothing', async () => {
  await client.query('BEGIN; SET @a = 7');
  proxied.offer('paused');
  await until('the proxy knows', () => proxied.proxy.sessions[0]?.server?.route.news?.primary === 'paused');
  const response = client.value('SELECT @a');
  await waits(1);
  proxied.offer('open');
  assert.equal(await response, '7');
});

test('without a primary, logins succeed, statements get an error that says so, and one whose client has left never runs', async () => {
  const leaver = await proxied.open();
  proxied.offer('closed');
  await until('the sessions have left', () =>
    proxied.proxy.sessions.every(({ server }) => server === undefined),
  );
  leaver.send(bytes([3], 'INSERT INTO t VALUES (1)'));
  const [statement, login] = [client.value('INSERT INTO t VALUES (2)'), proxied.open()];
  const newcomer = await login;
  const first = newcomer.value('SELECT 1');
  await waits(3);
  leaver.close();
  await waits(2);
  proxied.skipped += 600_000;
  for (const error of [await statement, await first])
    assert.match(error, /error 1047 .*has had no primary for 600 s/);
  proxied.offer('open');
  assert.equal(await client.value('SELECT COUNT(*) FROM t'), '0');
  assert.equal(await newcomer.value('SELECT CONCAT(DATABASE(), CONNECTION_ID())'), `app${newcomer.id}`);
});

test('only so many connections wait', async (t) => {
  // Time stands still, so that none of them is greeted without a server.
  const { now } = proxied;
  t.mock.getter(ProxiedServer.prototype, 'now', () => now);
  proxied.offer('closed');
  await until('the session has left', () => proxied.proxy.sessions[0]?.server === undefined);
  const sockets = Array.from({ length: MOST_WAITING }, () => connect(proxied.port, '127.0.0.1').resume());
  await waits(MOST_WAITING);
  await assert.rejects(proxied.open(), /error 1040/);
  for (const socket of sockets) socket.destroy();
  await waits(0);
});

test("KILL with the client's id cancels its own query after a move, and is soft", async () => {
  const [killer, bystander] = [await proxied.open(), await proxied.open()];
  await proxied.move();
  const prepared = (await killer.run(bytes([0x16], 'KILL QUERY ?')))[0]?.subarray(1, 5) ?? '';
  await proxied.admin.query(`SET GLOBAL log_output = 'TABLE', general_log = ON`);
  const kills = [
    bytes([3], `KILL QUERY ${client.id}`),
    bytes([3], `DO 0; /* timeout */ kill hard query ${client.id};`),
    bytes([0x17], prepared, [0], int32(1), [0, 1, 3, 0], int32(client.id)),
  ];
  for (const kill of kills) {
    const sleeping = client.value('SELECT COUNT(*) FROM seq_1_to_9 WHERE SLEEP(600)');
    await isRunning('SLEEP');
    assert.doesNotMatch(describe(await killer.run(kill)), /error/);
    assert.match(await sleeping, /^error 1317/);
  }
  await killer.run(bytes([0x0c], int32(client.id)));
  await client.closed();
  assert.equal(await bystander.value('SELECT 1'), '1');
  // The server logs a prepare after its response, so that entry may come after the log was turned on.
  const [logged] = await proxied.admin.query<RowDataPacket[][]>(
    `SET GLOBAL general_log = OFF; SELECT argument FROM mysql.general_log
      WHERE command_type <> 'Prepare' AND argument LIKE '%kill %' AND argument NOT LIKE '%general_log%'`,
  );
  assert.deepEqual(
    logged[1]?.map((row) => /KILL SOFT \w+/.exec(String(row['argument']))?.[0].toUpperCase()),
    [...kills.map(() => 'KILL SOFT QUERY'), 'KILL SOFT CONNECTION'],
  );
  const other = await RawClient.open(proxied.port, testAccounts.services[0] ?? ACCOUNT);
  assert.match(await other.value(`KILL ${bystander.id}`), /^error 1095/);
});

test('a wrong password and an unknown account are refused, and a driver can use TLS', async () => {
  for (const account of [{ ...ACCOUNT, password: 'wrong' }, testAccounts.admin])
    await assert.rejects(RawClient.open(proxied.port, account), /error 1045/);
  const driver = await createConnection({
    ...ACCOUNT,
    host: '127.0.0.1',
    port: proxied.port,
    ssl: { rejectUnauthorized: false },
  });
  await proxied.move();
  assert.deepEqual(
    (
      await driver.execute('SELECT LENGTH(REPEAT(?, 3000000)) AS n, REPEAT(?, 300000) = ? AS same', [
        'a',
        'b',
        'b'.repeat(300_000),
      ])
    )[0],
    [{ n: 3_000_000, same: 1 }],
  );
  assert.equal(
    (await driver.query<RowDataPacket[]>('SELECT seq FROM app.seq_1_to_200000'))[0].at(-1)?.['seq'],
    200_000,
  );
  await driver.end();
});

test('bad packets close only their own connection', async () => {
  const random = randomFrom(112);
  const noise = (length: number): Buffer => Buffer.from(Array.from({ length }, () => random.next() * 256));
  for (let n = 0; n < 150; n += 1) {
    const payload = bytes(
      [random.pick([0x02, 0x0c, 0x11, 0x17, 0x18, 0x19, 0x1a, 0x1b, 0x1c, 0xfa, 0xfe])],
      random.pick([int32(1), '']),
      noise(n % 12),
    );
    const bad = n % 3 === 0 ? noise(n) : bytes(int32(payload.length), payload);
    const own = n % 5 === 0 ? undefined : await proxied.open();
    await own?.run(bytes([0x16], 'SELECT ?'));
    const socket =
      own?.socket ??
      connect(proxied.port, '127.0.0.1')
        .on('error', () => undefined)
        .resume();
    await once(socket.end(bad), 'close').catch(() => undefined);
  }
  const flood = connect(proxied.port, '127.0.0.1')
    .on('error', () => undefined)
    .resume();
  await once(flood.end(bytes([0xff, 0xff, 0xff, 1], randomBytes(1_000))), 'close').catch(() => undefined);
  assert.equal(await client.value('SELECT 1'), '1');
  await until('nothing is left of them', () => proxied.proxy.counts.connections === 1);
});
