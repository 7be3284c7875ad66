/** A session gets the same answers with `spreadReads` as directly. Its "replica" is the same server, reached with the account that only reads. */
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, mock, test } from 'node:test';
import { spreadUser } from '@holdfast/mariadb/accounts';
import { until } from '@holdfast/testing/command';
import { inSoak } from '@holdfast/testing/soak';
import { ReadBarrier } from '../src/reads/read-barrier.ts';
import { LeftResults } from '../src/spreading/left-results.ts';
import { ReadLoad } from '../src/spreading/read-load.ts';
import { ReplicaLink } from '../src/spreading/replica-link.ts';
import { TransactionHabits, TRIALS } from '../src/spreading/transaction-habits.ts';
import { UnspreadTables } from '../src/spreading/unspread-tables.ts';
import { rankQueries } from '../src/statistics/query-ranking.ts';
import { Differential } from './differential.ts';
import { DATA, readingScripts } from './habits.ts';
import { ACCOUNT, ProxiedServer } from './proxied-server.ts';
import { bytes, describe, int32, type RawClient } from './raw-client.ts';

const seed = Number(process.env['HOLDFAST_SEED'] ?? 1);
const SESSIONS = Number(process.env['HOLDFAST_SESSIONS'] ?? inSoak(2_000, 60));
const READER = spreadUser(ACCOUNT.user);

let proxied: ProxiedServer;
let differential: Differential;
before(async () => {
  const options = ['--log-bin=binlog', '--binlog-format=ROW', '--log-bin-trust-function-creators'];
  proxied = await ProxiedServer.start([...options, '--sync-binlog=0', '--debug-no-sync']);
  await proxied.addReplica();
});
after(() => proxied.close());
beforeEach(async () => {
  mock.method(ReadBarrier.prototype, 'pass', () => Promise.resolve(true));
  mock.method(ReadLoad.prototype, 'isHigh', () => true);
  differential = await createSchema(false);
});
afterEach(() => {
  mock.reset();
  proxied.offerReplica('open');
  for (const session of proxied.proxy.sessions) session.close();
});

async function createSchema(hasHidingCode: boolean): Promise<Differential> {
  const made = await new Differential(proxied).createSchema(hasHidingCode);
  await proxied.admin.query(DATA);
  proxied.skipped += 60_000;
  proxied.offerReplica('full');
  proxied.offerReplica('open');
  return made;
}

/** Returns a statement's first value, and where it has run. */
async function placed(client: RawClient, sql: string): Promise<string> {
  const value = await client.value(sql);
  return `${value} ${proxied.proxy.sessions.find(({ id }) => id === client.id)?.place}`;
}

const runsOnReplica = (text: string): Promise<void> =>
  until('the replica has the read', async () =>
    (await proxied.running(READER)).some(({ info }) => info?.includes(text)),
  );

async function killReaders(): Promise<void> {
  const { sessions } = proxied.proxy;
  for (const { id } of await proxied.running(READER))
    await proxied.admin.query(`KILL ${id}`).catch(() => undefined);
  await until('they have ended', async () => {
    const isGone = (await proxied.running(READER)).length === 0;
    return isGone && sessions.every(({ onReplica }) => onReplica === undefined);
  });
}

for (const hasHidingCode of [false, true])
  test(`generated sessions get equal answers${hasHidingCode ? ', with code that hides state' : ''}`, async (t) => {
    mock.method(TransactionHabits.prototype, 'isSafe', () => true);
    const runs = mock.method(ReplicaLink.prototype, 'run');
    const own = await createSchema(hasHidingCode);
    assert.ifError(await own.search(readingScripts(), { seed, numRuns: SESSIONS / 2 }));
    const { sessions, complete } = own.total;
    t.diagnostic(JSON.stringify({ ...own.total, onReplica: runs.mock.callCount() }));
    assert.ok(complete > 0.6 * sessions && runs.mock.callCount() > (hasHidingCode ? 0 : sessions / 2));
  });

test('a proxy that leaves results on the replica, or overlooks a view, is caught', async () => {
  const search = () => differential.search(readingScripts(), { seed, numRuns: 2_000, endOnFailure: true });
  const handover = mock.method(LeftResults.prototype, 'areNeededFor', () => false);
  assert.match(String(await search()), /proxied:/);
  handover.mock.restore();
  mock.method(UnspreadTables.prototype, 'areNamedIn', () => false);
  assert.match(String(await search()), /proxied:/);
});

test('the statistics say where each statement has run, and why one stays', async (t) => {
  proxied.hasStatistics = true;
  t.after(() => (proxied.hasStatistics = false));
  const client = await proxied.open();
  for (const sql of ['SELECT v FROM t', 'SELECT v FROM t FOR UPDATE', 'SELECT id FROM outer_lasts'])
    await client.query(sql);
  await proxied.proxy.recorder?.flush();
  const { queries } = rankQueries(
    proxied.queries,
    { span: 1e9, limit: 9 },
    { now: Date.now(), schemaChangedAt: 0 },
  );
  const spread = Object.fromEntries(queries.map((one) => [one.statement, one.spread]));
  assert.deepEqual(spread['SELECT v FROM t'], { onReplicas: 100 });
  assert.match(spread['SELECT v FROM t FOR UPDATE']?.reason ?? '', /takes locks/);
  assert.match(spread['SELECT id FROM outer_lasts']?.reason ?? '', /reads a view/);
});

test('an application whose reads do not overlap stays on the primary', async () => {
  const client = await proxied.open();
  mock.method(ReadLoad.prototype, 'isHigh', () => false);
  assert.equal(await placed(client, 'SELECT COUNT(*) FROM t'), '5 idle');
});

// No generated session does this, because a new connection inherits from an earlier one whether it has inserted.
test('with sql_auto_is_null, a comparison finds the last inserted row', async () => {
  const client = await proxied.open();
  await client.query('SET sql_auto_is_null = 1; INSERT INTO t (v) VALUES (9)');
  assert.equal(await placed(client, 'SELECT v FROM t WHERE id IS NULL'), '9 settings');
});

test("a prepared statement has the client's latest types on both servers", async () => {
  const client = await proxied.open();
  const id = (await client.run(bytes([0x16], 'SELECT CONCAT(?) FROM t LIMIT 1')))[0]?.subarray(1, 5) ?? '';
  const run = async (...rest: (string | number[] | Buffer)[]) =>
    describe((await client.run(bytes([0x17], id, [0], int32(1), [0], ...rest))).slice(-2, -1));
  await client.query('BEGIN');
  await run([1, 3, 0], int32(7));
  await client.query('COMMIT');
  const onReplica = await run([1, 0xfd, 0], [5], 'seven');
  assert.equal(proxied.proxy.sessions[0]?.place, 'replica');
  await client.query('BEGIN');
  assert.equal(await run([0], [5], 'seven'), onReplica);
});

test('the primary answers a read whose replica is lost, refuses it or is drained', async () => {
  const client = await proxied.open();
  assert.equal(await placed(client, 'SELECT COUNT(*) FROM t'), '5 replica');
  await proxied.admin.query('LOCK TABLES t WRITE');
  const inFlight = placed(client, 'SELECT MAX(v) FROM t');
  await runsOnReplica('MAX');
  await killReaders();
  await proxied.admin.query('UNLOCK TABLES');
  assert.equal(await inFlight, '5 unavailable');
  assert.match(await placed(client, 'SELECT 1 FROM holdfast_drill.nothing'), /^error 1146.* refused$/);
  assert.equal(await placed(client, 'SELECT SQL_CALC_FOUND_ROWS v FROM t LIMIT 1'), '1 replica');
  await proxied.replicaFeed.drainServer();
  assert.equal(await client.value('SELECT FOUND_ROWS()'), '5');
  assert.equal(await placed(client, 'SELECT COUNT(*) FROM t'), '5 unavailable');
  proxied.replicaFeed.resume();
});

test('a session goes on when the account that spreads reads is dropped', async (t) => {
  const client = await proxied.open();
  assert.equal(await placed(client, 'SELECT COUNT(*) FROM t'), '5 replica');
  t.after(() => proxied.addReplica());
  await proxied.admin.query(`DROP USER '${READER}'@'127.0.0.1'`);
  await killReaders();
  assert.equal(await placed(client, 'SELECT COUNT(*) FROM t'), '5 unavailable');
});

test('a KILL reaches a read on a replica', async () => {
  const [client, killer] = await Promise.all([proxied.open(), proxied.open()]);
  await client.query('SELECT 1 FROM t');
  await proxied.admin.query('LOCK TABLES t WRITE');
  const read = client.value('SELECT MAX(v) FROM t');
  await runsOnReplica('MAX');
  await killer.query(`KILL QUERY ${client.id}`);
  assert.match(await read, /^error 1317/);
  await proxied.admin.query('UNLOCK TABLES');
});

for (const setup of [
  'START TRANSACTION READ ONLY',
  'SET SESSION TRANSACTION READ ONLY; SET autocommit = 0; COMMIT',
])
  test(`a transaction after ${setup} is spread once its kind has proved harmless, and keeps its snapshot or is rolled back`, async () => {
    const client = await proxied.open();
    const begin = async (): Promise<string> => {
      await client.query(setup);
      return placed(client, `SELECT MIN(v) AS ${setup.split(' ')[0]}_minimum FROM t`);
    };
    for (let trial = 0; trial < TRIALS; trial += 1) assert.equal(await begin(), '1 untried');
    assert.equal(await begin(), '1 replica');
    await proxied.admin.query('UPDATE t SET v = v + 10');
    assert.equal(await placed(client, 'SELECT MAX(v) FROM t'), '5 replica');
    assert.equal(await placed(client, 'SELECT @@in_transaction'), '1 variable');
    assert.match(await client.value('SELECT MAX(v) FROM t WHERE @a IS NULL'), /^error 1213/);
    assert.equal(await begin(), '11 untried');
  });

test('a view that a session has just created is known at once', async () => {
  const client = await proxied.open();
  assert.equal(await placed(client, 'SELECT COUNT(*) FROM t'), '5 replica');
  await (await proxied.open()).query('CREATE VIEW mine AS SELECT CONNECTION_ID() AS id');
  assert.equal(
    await placed(client, 'SELECT id FROM mine'),
    `${await client.value('SELECT CONNECTION_ID()')} table`,
  );
});
