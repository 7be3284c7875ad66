/** A read at the SQL proxy's read address sees every write that was acknowledged before it, on whichever server it runs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { spreadUser } from '@holdfast/mariadb/accounts';
import { SqlProxy } from '@holdfast/sql-proxy';
import { ReadLoad, WayBack } from '@holdfast/sql-proxy/testing';
import { until } from '@holdfast/testing/command';
import { soak } from '@holdfast/testing/soak';
import { asMigrator, begin, changed, endAgent } from './by-topology.ts';
import { REGISTER, RegisterReaders } from './clients/register-readers.ts';
import { SqlProxyAddress } from './clients/sql-proxy-address.ts';
import { connected } from './connected.ts';
import { ReplicatedDatabase } from './replicated.ts';

function migrate(database: ReplicatedDatabase, sql: string): Promise<void> {
  return asMigrator(database, async (migrator) => {
    await migrator.query(sql);
  });
}

async function start(database: ReplicatedDatabase): Promise<void> {
  await begin(database);
  await migrate(database, REGISTER);
  await database.complete();
}

async function valueOf(connection: Connection, sql: string): Promise<unknown> {
  const [[row]] = await connection.query<RowDataPacket[]>(sql);
  return Object.values(row ?? {})[0];
}

async function connect(url: string): Promise<Connection & Disposable> {
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  return Object.assign(connection, { [Symbol.dispose]: () => connection.destroy() });
}

function untilOnReplica(reader: Connection): Promise<void> {
  return until(
    'the reader is on a replica',
    async () => (await valueOf(reader, 'SELECT @@read_only + 0')) === 1,
  );
}

/** Begins a transaction on a replica, and returns what it reads. A busy host may send the reader to the primary for a moment. */
async function beginOnReplica(reader: Connection, isolation: string): Promise<number> {
  await reader.query(`SET SESSION TRANSACTION ISOLATION LEVEL ${isolation}`);
  await until('a transaction has begun on a replica', async () => {
    await reader.query('ROLLBACK');
    await reader.query('BEGIN');
    return (await valueOf(reader, 'SELECT @@read_only + 0 FROM register')) === 1;
  });
  return Number(await valueOf(reader, 'SELECT n FROM register'));
}

/** Keeps a replica from applying changes of the register. It still receives and acknowledges them. */
async function holdUp(database: ReplicatedDatabase, id: string): Promise<Disposable> {
  const admin = await connected(database, id, 'holdfast');
  await admin.query('BEGIN');
  await admin.query('SELECT n FROM register LOCK IN SHARE MODE');
  return { [Symbol.dispose]: () => admin.destroy() };
}

/** A switchover is refused while a busy host holds up the standby, so it is requested until it has happened. */
async function switchOver(database: ReplicatedDatabase): Promise<void> {
  const { epoch } = await database.healthy();
  await until(
    () => `the primary has changed: ${database.logs()}`,
    async () => {
      const lease = await database.healthy();
      if (lease.epoch === epoch && lease.wanted === null) await database.want(lease.standby?.id ?? '');
      return lease.epoch > epoch;
    },
  );
  await database.complete();
}

test('with replication, reads are current', async (t) => {
  await using database = await ReplicatedDatabase.create(2, { spreadsReads: true });
  await start(database);
  using proxy = await SqlProxyAddress.open(database);
  using writer = await connect(proxy.url);
  const raise = async (): Promise<unknown> => {
    await writer.query('UPDATE register SET n = n + 1');
    return valueOf(writer, 'SELECT n FROM register');
  };
  const replica = async (): Promise<string> => (await database.healthy()).standby?.id ?? '';

  await t.test('a reader leaves a replica that is behind with its session, and comes back', async () => {
    using reader = await connect(proxy.readUrl);
    await untilOnReplica(reader);
    await reader.query("SET @own = 'kept'");
    {
      using _ = await holdUp(database, await replica());
      const n = await raise();
      assert.equal(
        await valueOf(reader, 'SELECT CONCAT_WS(" ", n, @@read_only + 0, @own) FROM register'),
        `${String(n)} 0 kept`,
      );
    }
    await untilOnReplica(reader);
  });

  await t.test('a transaction with a snapshot goes on beside a schema change that waits for it', async () => {
    using reader = await connect(proxy.readUrl);
    const before = await beginOnReplica(reader, 'REPEATABLE READ');
    await raise();
    await migrate(database, 'ALTER TABLE register ADD a INT');
    assert.equal(await valueOf(reader, 'SELECT n FROM register'), before);
    await reader.query('COMMIT');
    assert.equal(await valueOf(reader, 'SELECT n + IFNULL(a, 0) FROM register'), before + 1);
  });

  await t.test('a transaction without one sees each write, or is rolled back', async () => {
    using reader = await connect(proxy.readUrl);
    await beginOnReplica(reader, 'READ COMMITTED');
    assert.equal(await raise(), await valueOf(reader, 'SELECT n FROM register'));
    using _ = await holdUp(database, await replica());
    const n = await raise();
    await assert.rejects(reader.query('SELECT n FROM register'), { errno: 1213 });
    assert.equal(await valueOf(reader, 'SELECT n FROM register'), n);
  });

  await t.test('under load at another proxy, through a switchover', async () => {
    using other = await SqlProxyAddress.open(database, { spreadsReads: true });
    await using readers = new RegisterReaders(proxy.url, [other.readUrl], [other.url]);
    const goOn = async (): Promise<void> => {
      const goal = other.spread + 500;
      await readers.goOn(500);
      await until('reads are spread', () => other.spread >= goal);
    };
    await goOn();
    await switchOver(database);
    await goOn();
    const { stale, backward, failed } = readers.counts;
    assert.deepEqual({ stale, backward, failed }, { stale: 0, backward: 0, failed: 0 });
  });

  await t.test('the account that spreads reads can neither write nor call a function', async () => {
    await migrate(database, 'CREATE FUNCTION one() RETURNS INT RETURN 1');
    const { primary } = await database.healthy();
    const { port } = database.members.find(({ id }) => id === primary) ?? assert.fail();
    const url = new URL(database.urlAt(port));
    url.username = spreadUser(url.username);
    using reader = await connect(url.href);
    await assert.rejects(reader.query('SELECT one()'), { errno: 1370 });
    await assert.rejects(reader.query('DELETE FROM register'), { errno: 1142 });
  });
});

test('a session that has read an unacknowledged write on a replica waits for it on the primary', async (t) => {
  await using database = await ReplicatedDatabase.create(2, {
    spreadsReads: true,
    env: { HOLDFAST_FAILOVER_TIMEOUT: '5m' },
  });
  await start(database);
  t.mock.method(ReadLoad.prototype, 'isHigh', () => true);
  using proxy = await SqlProxyAddress.open(database, { spreadsReads: true });
  const { primary, standby } = await database.healthy();
  using writer = await connect(proxy.url);
  using first = await connect(proxy.url);
  using second = await connect(proxy.url);
  using earlier = await connect(proxy.url);
  using impatient = await SqlProxyAddress.open(database, { spreadsReads: true, primaryWait: 2_000 });
  using third = await connect(impatient.url);
  const onPrimary = 'SELECT n FROM register WHERE @unset IS NULL';
  // The standby goes on applying without acknowledging, and its agent cannot put that right.
  using frozen = new DisposableStack();
  const agent = database.agents.get(standby?.id ?? '') ?? assert.fail();
  const admin = frozen.adopt(await connected(database, standby?.id ?? '', 'holdfast'), (one) =>
    one.destroy(),
  );
  await until('reads are spread', async () => {
    for (const reader of [first, third]) await reader.query('SELECT n FROM register');
    return proxy.spread > 0 && impatient.spread > 0;
  });
  await first.query(onPrimary);
  // This session's last read is on the replica, and it sends nothing more until writes are stuck.
  const reads = t.mock.method(WayBack.prototype, 'noteRead');
  await until('another read is spread', async () => {
    await earlier.query('SELECT n FROM register');
    return reads.mock.callCount() > 0;
  });
  const read = reads.mock.calls[0] ?? assert.fail();
  await until('the proxy has followed it up', () => (read.this as WayBack).isConfirmed(read.result ?? NaN));
  agent.kill('SIGSTOP');
  frozen.defer(() => agent.kill('SIGCONT'));
  for (const sql of ['STOP SLAVE', 'SET GLOBAL rpl_semi_sync_slave_enabled = 0', 'START SLAVE'])
    await admin.query(sql);
  const writing = writer.query('UPDATE register SET n = 1');
  await until(
    'the standby has the write',
    async () => (await valueOf(admin, 'SELECT n FROM register')) === 1,
  );
  for (const reader of [first, second, third])
    await until(
      'a spread read shows it',
      async () => (await valueOf(reader, 'SELECT n FROM register')) === 1,
    );

  assert.equal(
    await valueOf(earlier, onPrimary),
    0,
    'a session that has read before the write does not wait',
  );
  const broken = t.mock.method(WayBack.prototype, 'isConfirmed', () => true);
  assert.equal(await valueOf(first, onPrimary), 0, `without the wait, ${primary} shows the older value`);
  broken.mock.restore();

  await assert.rejects(third.query(onPrimary), { errno: 1047 });
  await assert.rejects(third.query(onPrimary), { fatal: true });

  const waits = t.mock.method(SqlProxy.prototype, 'passBack');
  const reading = valueOf(second, onPrimary);
  await until('the first wait has run out', () => waits.mock.callCount() > 1);
  const atPrimary = frozen.adopt(await connected(database, primary ?? '', 'holdfast'), (one) =>
    one.destroy(),
  );
  await atPrimary.query('SET GLOBAL rpl_semi_sync_master_enabled = 0');
  await writing;
  assert.equal(await reading, 1);
});

async function findsStaleRead(isGalera: boolean, isMultiPrimary = false): Promise<void> {
  await using database = await ReplicatedDatabase.create(isGalera ? 3 : 2, {
    ...(isGalera && { isGalera }),
    ...(isMultiPrimary && { isMultiPrimary }),
    env: { HOLDFAST_STALE_READS: 'on' },
  });
  await start(database);
  // With several writers, the servers also wait by themselves.
  for (const { id } of isMultiPrimary ? database.members : []) {
    const admin = await connected(database, id, 'holdfast');
    await admin.query('SET GLOBAL wsrep_sync_wait = 0').finally(() => admin.destroy());
  }
  using proxy = await SqlProxyAddress.open(database);
  await using readers = new RegisterReaders(proxy.url, [proxy.readUrl]);
  await until('a read is stale', () => readers.counts.stale > 0);
}

test('with staleReads there is no barrier, and the checker notices', () => findsStaleRead(false));
soak('it notices on Galera too', () => findsStaleRead(true));
soak('and with writers: all', () => findsStaleRead(true, true));

soak('with writers: all, a read sees what another server has acknowledged', async () => {
  await using database = await ReplicatedDatabase.create(3, { isGalera: true, isMultiPrimary: true });
  await start(database);
  using proxy = await SqlProxyAddress.open(database);
  await using readers = new RegisterReaders(proxy.url, [proxy.readUrl]);
  for (let done = 0; done < 50_000; done += BATCH) await readers.goOn(BATCH, 'reads');
  const { stale, backward, failed } = readers.counts;
  assert.deepEqual({ stale, backward, failed }, { stale: 0, backward: 0, failed: 0 });
});

/** Each step is followed by this many reads at the read addresses on replicas, and by about as many spread ones. */
const READS_PER_STEP = Number(process.env['HOLDFAST_READS'] ?? 40_000);
/** Even a busy machine gets through this many within the limit of one wait. */
const BATCH = 500;

soak(
  'no read is stale or goes backward at three proxies, through switchovers, kills, lag and changes of topology',
  async (t) => {
    await using database = await ReplicatedDatabase.create(3, { spreadsReads: true });
    await start(database);
    database.keepStarting();
    using first = await SqlProxyAddress.open(database);
    using second = await SqlProxyAddress.open(database, { spreadsReads: true });
    using third = await SqlProxyAddress.open(database, { spreadsReads: true });
    await using readers = new RegisterReaders(
      first.url,
      [first.readUrl, second.readUrl],
      [second.url, third.url],
    );
    const kill = async (role: 'primary' | 'standby'): Promise<void> => {
      const { primary, standby, epoch } = await database.healthy();
      database.killServer((role === 'primary' ? primary : standby?.id) ?? '');
      if (role === 'primary') await database.changed(epoch);
      await readers.goOn(BATCH, 'reads');
    };
    const lag = async (): Promise<void> => {
      const { primary } = await database.healthy();
      using held = new DisposableStack();
      for (const { id } of database.members.filter((member) => member.id !== primary)) {
        held.use(await holdUp(database, id));
        await readers.goOn(BATCH, 'reads');
      }
    };
    const become = async (topology: 'galera' | 'replication'): Promise<void> => {
      database.topology = topology;
      for (const { id } of database.members) {
        await database.complete();
        await endAgent(database, id, 'SIGTERM');
      }
      await changed(database, topology);
    };
    const common = {
      switchover: () => switchOver(database),
      'killed replica': () => kill('standby'),
      'killed primary': () => kill('primary'),
    };
    const steps = [
      ...Object.entries({ start: () => database.complete(), lag, ...common }),
      ...Object.entries({ galera: () => become('galera'), ...common }),
      ...Object.entries({ replication: () => become('replication'), lag, ...common }),
    ];
    for (const [name, step] of steps) {
      await step();
      await database.complete();
      for (let done = 0; done < READS_PER_STEP; done += BATCH) await readers.goOn(BATCH);
      t.diagnostic(`${name}: ${JSON.stringify({ ...readers.counts, spread: second.spread + third.spread })}`);
      for (const error of readers.errors.splice(0)) t.diagnostic(`  ${error}`);
      assert.deepEqual([readers.counts.stale, readers.counts.backward], [0, 0], name);
    }
  },
);
