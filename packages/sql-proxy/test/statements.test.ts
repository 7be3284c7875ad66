/** What the SQL proxy finds out about statements, and how it retries a migration's schema changes, with a real server. */
import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { command, COMMAND } from '../src/protocol/packets.ts';
import { CommandReader } from '../src/read-command.ts';
import { examineStatement } from '../src/statistics/examine-statement.ts';
import { until } from '@holdfast/testing/command';
import { ACCOUNT, ProxiedServer } from './proxied-server.ts';
import { rankQueries } from '../src/statistics/query-ranking.ts';

let proxied: ProxiedServer;
before(async () => {
  proxied = await ProxiedServer.start();
  proxied.hasStatistics = true;
  await proxied.admin
    .query(`USE app; CREATE TABLE t (id INT PRIMARY KEY, größe INT, KEY größe (größe)); CREATE TABLE calls (id INT);
    INSERT INTO t SELECT seq, seq % 10 FROM seq_1_to_1000;
    CREATE FUNCTION counted() RETURNS INT DETERMINISTIC BEGIN INSERT INTO calls VALUES (1); RETURN 1; END;
    CREATE SEQUENCE tickets NOCACHE; CREATE FUNCTION ticket() RETURNS INT DETERMINISTIC RETURN NEXTVAL(tickets) * 0 + 1;
    CREATE FUNCTION locked() RETURNS INT DETERMINISTIC RETURN GET_LOCK('held', 0);
    CREATE VIEW locking AS SELECT id FROM t WHERE id = locked()`);
});
after(() => proxied.close());

async function open(t: TestContext, options: object = {}): Promise<Connection> {
  const connection = await createConnection({
    ...ACCOUNT,
    host: '127.0.0.1',
    port: proxied.port,
    database: 'app',
    ...options,
  });
  t.after(() => connection.destroy());
  return connection;
}

async function value(connection: Connection, sql: string): Promise<unknown> {
  return Object.values((await connection.query<RowDataPacket[]>(sql))[0][0] ?? {})[0];
}

async function examined(statement: string, run: () => Promise<unknown>) {
  const find = () =>
    rankQueries(
      proxied.queries,
      { span: 1e9, limit: 99 },
      { now: Date.now(), schemaChangedAt: 0 },
    ).queries.find((one) => one.statement === statement && one.plan);
  await until(statement, async () => {
    await run();
    await proxied.proxy.recorder?.flush();
    return find() !== undefined;
  });
  const { plan, rowsExamined, isEstimated } = find() ?? assert.fail();
  return [plan?.[0]?.key, rowsExamined, isEstimated];
}

test('text and prepared statements get their plan and their rows, and nothing runs twice that has an effect', async (t) => {
  const client = await open(t);
  await client.query("SET sql_mode = 'ANSI_QUOTES'");
  assert.deepEqual(
    await examined('SELECT "id" FROM t WHERE id + ? > ? LIMIT ?', () =>
      client.query('SELECT "id" FROM t WHERE id + 0 > 0 LIMIT 3'),
    ),
    ['PRIMARY', 3, false],
  );
  assert.deepEqual(
    await examined('SELECT id FROM t WHERE größe = ?', () =>
      client.execute('SELECT id FROM t WHERE größe = ?', [4]),
    ),
    ['größe', 100, false],
  );
  assert.deepEqual(
    await examined('UPDATE t SET größe = ? WHERE id = ?', () =>
      client.execute('UPDATE t SET größe = ? WHERE id = ?', [1, 1]),
    ),
    ['PRIMARY', 1, true],
  );

  // Each is sent for as long as it takes to examine a later statement.
  let calls = 0;
  await examined('SELECT MAX(id) + ? FROM t', async () => {
    for (const sql of [
      'SELECT id FROM t WHERE id = counted()',
      'UPDATE t SET größe = 1 WHERE id = counted()',
    ]) {
      const before = Number(await value(client, 'SELECT COUNT(*) + @@read_only FROM calls'));
      await client.query('BEGIN');
      await client.query(sql);
      calls += Number(await value(client, 'SELECT COUNT(*) + @@read_only FROM calls')) - before;
      await client.query('COMMIT');
    }
    await client.query('SELECT MAX(id) + 1 FROM t');
  });
  assert.equal(await value(client, 'SELECT COUNT(*) + @@read_only FROM calls'), calls);
});

test('a statement that calls a stored function or takes a lock is not examined, not even through a view', async (t) => {
  const client = await open(t);
  const statements = async (): Promise<number> =>
    Number(
      await value(
        proxied.admin,
        `SELECT COUNT(*) FROM mysql.general_log WHERE argument RLIKE '^(EXPLAIN|ANALYZE)'`,
      ),
    );
  const examines = async (sql: string): Promise<boolean> => {
    const before = await statements();
    await client.query(sql);
    const session = proxied.proxy.sessions.at(-1) ?? assert.fail();
    await examineStatement(
      proxied.proxy,
      session,
      new CommandReader().read(command(COMMAND.query, sql), session.state),
      0,
    );
    return (await statements()) > before;
  };
  proxied.hasStatistics = false;
  t.after(() => (proxied.hasStatistics = true));
  await proxied.admin.query(
    `CREATE VIEW plain AS SELECT id FROM t; SET GLOBAL log_output = 'TABLE', general_log = ON`,
  );
  await until('no examination is left', async () => (await proxied.running()).length === 1);
  assert.equal(await examines('SELECT * FROM plain WHERE id = 1'), true);
  await proxied.admin.query(`CREATE VIEW direct AS SELECT GET_LOCK('held', 0) AS got FROM t LIMIT 1`);
  for (const sql of [
    'UPDATE t SET id = id WHERE id = ticket()',
    'SELECT locked() FROM t WHERE id = 1',
    'SELECT * FROM locking',
    'SELECT * FROM direct',
  ])
    assert.equal(await examines(sql), false, sql);
  await proxied.admin.query('SET GLOBAL general_log = OFF');
});

test('a statement whose client gives up is counted', async (t) => {
  const client = await open(t);
  client.query('SELECT SLEEP(600) AS abandoned').catch(() => undefined);
  await until('it runs', async () =>
    (await proxied.running()).some(({ info }) => info?.includes('abandoned')),
  );
  client.destroy();
  await until('it is counted', async () => {
    await proxied.proxy.recorder?.flush();
    const { queries } = rankQueries(
      proxied.queries,
      { span: 1e9, limit: 99 },
      { now: Date.now(), schemaChangedAt: 0 },
    );
    return queries.some(({ statement }) => statement.includes('abandoned'));
  });
});

test('a blocked schema change ends with its client, and can be cancelled in a pause', async (t) => {
  const holder = await open(t);
  const leaver = await open(t);
  const cancelled = await open(t);
  // While clients come and go, the id in a greeting is the proxy's own.
  const ids = new Map([leaver, cancelled].map((one) => [one, proxied.proxy.find(one.threadId)?.server?.id]));
  const isOn = async (client: Connection, text: string): Promise<boolean> =>
    (await proxied.running()).some(({ id, info }) => id === ids.get(client) && (info ?? '').includes(text));
  await holder.query('BEGIN');
  await holder.query('SELECT * FROM calls');
  leaver.query('ALTER TABLE calls ADD never INT').catch(() => undefined);
  await until('it waits', () => isOn(leaver, 'ALTER TABLE'));
  leaver.destroy();
  await until('it has ended', async () => !(await isOn(leaver, '')));
  const interrupted = assert.rejects(cancelled.query('ALTER TABLE calls ADD never INT'), { errno: 1317 });
  await until('it pauses', () => isOn(cancelled, 'DO SLEEP'));
  await holder.query(`KILL QUERY ${cancelled.threadId}`);
  await interrupted;
  await holder.query('COMMIT');
  await assert.rejects(holder.query('SELECT never FROM calls'), { errno: 1054 });
});

test("a blocked schema change lets readers through, keeps the session's own limit, and leaves no setting", async (t) => {
  const holder = await open(t);
  const migrator = await open(t, { multipleStatements: true });
  const reader = await open(t);
  await holder.query('BEGIN');
  await holder.query('SELECT id FROM t LIMIT 1');
  await migrator.query('SET lock_wait_timeout = 1');
  await assert.rejects(migrator.execute('ALTER TABLE t ADD a INT'), { errno: 1205 });
  await migrator.query('SET lock_wait_timeout = 3600');
  const changed = migrator.query(
    "DO 1; ALTER TABLE t ADD a VARCHAR(9) DEFAULT 'ü;''' -- the end\n; SELECT a FROM t LIMIT 1;",
  );
  await until('it waits', async () =>
    (await proxied.running()).some(({ info }) => info?.includes('ALTER TABLE t ADD a VARCHAR')),
  );
  assert.equal(await value(reader, 'SELECT COUNT(*) FROM t'), 1_000);
  await holder.query('COMMIT');
  assert.deepEqual(((await changed)[0] as unknown[]).at(-1), [{ a: "ü;'" }]);
  assert.equal(await value(migrator, 'SELECT @@lock_wait_timeout'), 3_600);
  await assert.rejects(migrator.query('ALTER TABLE t ADD a INT'), { errno: 1060 });
  await migrator.query('SET sql_mode = ORACLE');
  await migrator.query('ALTER TABLE t DROP a');
});

test("a service that leaks the migrator's connections leaves some for a shell", async (t) => {
  const limit = (count: number) =>
    proxied.admin.query(`ALTER USER '${ACCOUNT.user}'@'127.0.0.1' WITH MAX_USER_CONNECTIONS ${count}`);
  await limit(24);
  t.after(() => limit(0));
  const leak = async (): Promise<never> => {
    for (;;) await open(t);
  };
  await assert.rejects(leak(), { errno: 1226 });
  assert.equal(await value(await open(t, { port: proxied.server.port }), 'SELECT 1'), 1);
});
