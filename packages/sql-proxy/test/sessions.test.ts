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
import { MOST_WAITING } from '../src/waiting-room.ts';
import { WRITE_LIMITS } from '../src/write-queue.ts';
import { testAccounts } from '@holdfast/mariadb-ha/testing/mariadb';
import { makeGroupCertificate } from '@holdfast/mariadb/accounts';
import { randomFrom } from '@holdfast/testing/random';
import { until } from '@holdfast/testing/command';
import { ACCOUNT, ProxiedServer } from './proxied-server.ts';
import { bytes, Closed, describe, int32, RawClient } from './raw-client.ts';

let proxied: ProxiedServer;
let client: RawClient;
let folder: string;
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'holdfast-proxy-'));
  const pem = join(folder, 'server.pem');
  await writeFile(pem, makeGroupCertificate());
  proxied = await ProxiedServer.start(
    [`--ssl-cert=${pem}`, `--ssl-key=${pem}`, '--maximum-max-sort-length=100000'],
    true,
  );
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

test("the client has the server's own connection id, which agrees with its locks after a move, and its statements are encrypted", async () => {
  assert.deepEqual(
    (await proxied.running()).map(({ id }) => id).filter((id) => id === client.id),
    [client.id],
  );
  await proxied.move();
  assert.equal(await client.value(`SELECT GET_LOCK('a', 0) AND IS_USED_LOCK('a') = CONNECTION_ID()`), '1');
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

test('a read-only transaction that a crash has ended stays read-only until the client is told', async () => {
  await client.query('START TRANSACTION READ ONLY');
  await proxied.crash();
  assert.match(describe(await client.run(bytes([0x16], 'INSERT INTO t VALUES (?)'))), /^error 1792/);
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

/** Waits until the proxy has read the idle sessions. */
const untilRead = (): Promise<void> =>
  until('they are read', () => {
    proxied.skipped += 1_000;
    return proxied.proxy.sessions.every(({ state, phase }) => !state.hasRun && phase === 'idle');
  });

test('what cannot move gets its time, and then its connection is closed, also if a routine has made it', async () => {
  await proxied.admin.query(`CREATE FUNCTION locks() RETURNS INT RETURN GET_LOCK(CONCAT(UUID()), 0);
    CREATE PROCEDURE fails() BEGIN CREATE TEMPORARY TABLE s (a INT); SIGNAL SQLSTATE '45000'; END`);
  const holding = [
    'CREATE TEMPORARY TABLE s (a INT)',
    `PREPARE s FROM 'DO 0'`,
    'HANDLER t OPEN',
    'DO locks()',
    'CALL fails()',
    'LOCK TABLES t READ',
  ];
  for (const change of ['move', 'crash'] as const) {
    const clients = await Promise.all(holding.map(() => proxied.open()));
    await Promise.all(clients.map((one, index) => one.query(holding[index] ?? '')));
    if (change === 'move') await proxied.move();
    if (change === 'move') for (const one of clients) assert.equal(await one.value('SELECT 1'), '1');
    await proxied.crash();
    for (const [index, one] of clients.entries())
      await assert.rejects(one.query('SELECT 1'), Closed, `${change}: ${holding[index]}`);
  }
});

test('a session that has cleaned up survives a crash once it has been idle, even if any statement may hide state', async () => {
  await proxied.admin.query(`CREATE FUNCTION locks() RETURNS INT RETURN GET_LOCK('hidden', 0)`);
  proxied.announce();
  proxied.skipped += 3_600_000;
  const plain = await proxied.open();
  await plain.query('SELECT 1');
  for (const sql of [
    `DO GET_LOCK('a', 0)`,
    `DO RELEASE_LOCK('a')`,
    `DO LENGTH('${'x'.repeat(300_000)}')`,
    'SELECT @a := 1 / 8',
  ])
    await client.query(sql);
  await untilRead();
  await proxied.crash();
  assert.equal(await client.value('SELECT CONCAT(@a, FOUND_ROWS())'), '0.1250000001');
  assert.equal(await plain.value('SELECT 1'), '1');
});

test('a session keeps its values where the next server has other defaults, and is closed and counted if one differs', async (t) => {
  t.after(() => proxied.admin.query('SET GLOBAL time_zone = DEFAULT, GLOBAL max_sort_length = DEFAULT'));
  await proxied.move();
  await proxied.admin.query(`SET GLOBAL time_zone = '+09:00'`);
  proxied.announce();
  assert.equal(await client.value('SELECT @@time_zone'), 'SYSTEM');
  await client.query('SET max_sort_length = 200000');
  await proxied.move();
  // The server's options allow less than this.
  const { own } = proxied.proxy.sessions[0]?.state.settings.variables ?? assert.fail();
  assert.equal(own.get('max_sort_length'), '100000');
  (own as Map<string, string>).set('max_sort_length', '200000');
  const before = proxied.proxy.counts.events.closed;
  await assert.rejects(client.query('SELECT 1'), Closed);
  assert.equal(proxied.proxy.counts.events.closed, before + 1);
  assert.match(proxied.logged.at(-1) ?? '', /its max_sort_length differs on the next server/);
});

test("a sequence's previous value is never read as NULL, not even by a default or a procedure", async () => {
  await proxied.admin.query(
    `CREATE SEQUENCE s; CREATE PROCEDURE p() INSERT INTO t VALUES (IFNULL(LASTVAL(s), 0))`,
  );
  const caller = await proxied.open();
  const inserter = await proxied.open();
  for (const one of [caller, inserter]) await one.query('DO NEXTVAL(s)');
  await proxied.move();
  await assert.rejects(caller.query('CALL p()'), Closed);
  assert.equal(await inserter.value('SELECT 1'), '1');
  await proxied.admin.query('CREATE TABLE d (n INT DEFAULT (PREVIOUS VALUE FOR s))');
  await proxied.move();
  await assert.rejects(inserter.query('INSERT INTO d () VALUES ()'), Closed);
  assert.equal(await client.value('SELECT NEXTVAL(s) = LASTVAL(s)'), '1');
  assert.equal(await rows(), 0);
});

test('a switchover does not wait for a long read, which finishes on the old server, and the session then moves', async () => {
  await proxied.admin.query('BEGIN; INSERT INTO t VALUES (1)');
  await client.query('SET @a = 1 + 1');
  const report = client.value('SELECT COUNT(*) FROM t LOCK IN SHARE MODE');
  await isRunning('SHARE MODE');
  const [session] = proxied.proxy.sessions;
  const route = session?.server?.route ?? assert.fail();
  await until('the drain is over', () => proxied.feed.drainPrimary() && route.update?.primary === 'paused');
  assert.equal(session?.isLeaving(route), false);
  proxied.offer('closed');
  await until('the proxy knows', () => proxied.proxy.sessions[0]?.server?.route.update?.primary === 'closed');
  await proxied.admin.query('COMMIT');
  assert.equal(await report, '1');
  await until('it has left', () => proxied.proxy.sessions[0]?.server === undefined);
  proxied.feed.resume();
  proxied.offer('open');
  assert.equal(await client.value('SELECT @a'), '2');
});

test('a long statement stays prepared, and its long execution gets the types that the client has sent only once', async () => {
  const id =
    (await client.run(bytes([0x16], `SELECT LENGTH(?) /* ${'x'.repeat(300_000)} */ AS n`)))[0]?.subarray(
      1,
      5,
    ) ?? '';
  await client.run(bytes([0x17], id, [0], int32(1), [0, 1, 0xfc, 0, 1], 'a'));
  await proxied.move();
  const response = await client.run(
    bytes([0x17], id, [0], int32(1), [0, 0, 0xfd], int32(300_000).subarray(0, 3), Buffer.alloc(300_000)),
  );
  assert.equal(response.at(-2)?.readUInt32LE(2), 300_000);
});

test('no connection gets an id that another session has had', async () => {
  const [{ id: next }] = (
    await proxied.admin.query<RowDataPacket[]>('SELECT MAX(ID) + 1 AS id FROM information_schema.PROCESSLIST')
  )[0] as [{ id: number }];
  // As if it had these from an earlier server.
  for (let id = next; id < next + 8; id += 1) proxied.proxy.sessions[0]?.ids.claim(id);
  const other = await proxied.open();
  assert.ok(other.id >= next + 8);
  assert.equal(await other.value('SELECT CONNECTION_ID()'), String(other.id));
});

test('a driver can compress, and a capability that the proxy lacks is refused by name', async () => {
  const driver = await createConnection({
    ...ACCOUNT,
    host: '127.0.0.1',
    port: proxied.port,
    database: 'app',
    compress: true,
  });
  const text = randomBytes(9_000_000).toString('hex');
  await driver.query('SET @a = 5');
  await proxied.move();
  assert.deepEqual((await driver.execute('SELECT @a AS a, REVERSE(?) AS text', [text]))[0], [
    { a: 5, text: Buffer.from(text).reverse().toString() },
  ]);
  await driver.end();
  await assert.rejects(proxied.open({ capabilities: 1 << 26 }), /error 1235 .*zstd compression/);
});

test("a client gets the reports that it has asked for, and not the proxy's", async () => {
  const sql = `SET time_zone = '+01:00'; BEGIN; INSERT INTO t VALUES (1); ROLLBACK; USE app`;
  const direct = await RawClient.open(proxied.server.port, ACCOUNT, { tracksSession: true });
  const own = await proxied.open({ tracksSession: true });
  const expected = describe(await direct.query(sql));
  assert.match(expected, /time_zone/);
  assert.equal(describe(await own.query(sql)), expected);
});

test('a service that leaks prepared statements leaves some for the others', async (t) => {
  await proxied.admin.query('SET GLOBAL max_prepared_stmt_count = 1200');
  t.after(() => proxied.admin.query('SET GLOBAL max_prepared_stmt_count = DEFAULT'));
  let held = -1;
  let response = '';
  for (; !response.startsWith('error'); held += 1)
    response = describe(await client.run(bytes([0x16], 'SELECT 1')));
  assert.match(response, /^error 1461 .*its share/);
  assert.equal(held, 600);
  const other = await RawClient.open(proxied.port, testAccounts.services[0] ?? ACCOUNT);
  assert.doesNotMatch(describe(await other.run(bytes([0x16], 'SELECT 1'))), /error/);
});

test('nothing is sent in plain text to a server that offers no TLS', async () => {
  const plain = await ProxiedServer.start([], true);
  await assert.rejects(plain.open(), /offers no TLS/).finally(() => plain.close());
});

test('a paused server slows statements down and cuts nothing', async () => {
  await client.query('BEGIN; SET @a = 7');
  proxied.offer('paused');
  await until('the proxy knows', () => proxied.proxy.sessions[0]?.server?.route.update?.primary === 'paused');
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
  const statement = client.value('INSERT INTO t VALUES (2)');
  const login = proxied.open();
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
  assert.equal(await newcomer.value('SELECT DATABASE()'), 'app');
});

test('only so many connections wait', async (t) => {
  // Time is frozen, so that none of them is greeted without a server.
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
  const killer = await proxied.open();
  const bystander = await proxied.open();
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

test('a burst of writes reaches the server in turns, and does not hold up the transaction that it waits for', async (t) => {
  proxied.frozenAt = performance.now();
  t.after(() => (proxied.frozenAt = undefined));
  await client.query('BEGIN');
  await client.query('INSERT INTO t VALUES (0)');
  await client.query('SELECT id FROM t FOR UPDATE');
  const writers = await Promise.all(Array.from({ length: WRITE_LIMITS.atOnce + 5 }, () => proxied.open()));
  const writes = writers.map((writer, n) => writer.query(`INSERT INTO t VALUES (${n + 1})`));
  const inPhase = (wanted: string): number =>
    proxied.proxy.sessions.filter(({ phase }) => phase === wanted).length;
  await until('all have arrived', () => inPhase('running') + inPhase('waiting') === writers.length);
  assert.equal(inPhase('waiting'), 5);
  await client.query('INSERT INTO t VALUES (-1)');
  await client.query('COMMIT');
  await Promise.all(writes);
  assert.equal(await client.value('SELECT COUNT(*) FROM t'), String(writers.length + 2));
});
