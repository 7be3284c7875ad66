/** The primary compares the other servers with itself, repairs what a schema change has made differ, and holds switchovers until then. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { VerifyResult } from '@holdfast/client/database';
import { requestComparison } from '@holdfast/client/testing';
import { comparisonStatus } from '../src/verify/comparison-record.ts';
import type { ComparisonStatus } from '../src/verify/comparison-status.ts';
import { asMigrator, begin } from './by-topology.ts';
import { until } from '@holdfast/testing/command';
import { connected } from './connected.ts';
import type { Differences } from './placed.ts';
import { ReplicatedDatabase } from './replicated.ts';

const TOPOLOGIES: Readonly<Record<string, Differences>> = {
  replication: {},
  galera: { isGalera: true },
  'multi-primary': { isGalera: true, isMultiPrimary: true },
};
const VERIFY_TIMEOUT = 120_000;
/** `VERIFY_TOPOLOGY` runs only one of them. */
const chosen = Object.entries(TOPOLOGIES).filter(
  ([name]) => (process.env['VERIFY_TOPOLOGY'] ?? name) === name,
);

let database: ReplicatedDatabase;

async function run(id: string, ...statements: string[]): Promise<unknown> {
  const admin = await connected(database, id, 'holdfast');
  try {
    let rows: unknown;
    for (const sql of statements) [rows] = await admin.query({ sql, rowsAsArray: true });
    return rows;
  } finally {
    admin.destroy();
  }
}

async function migrate(...statements: string[]): Promise<void> {
  for (const sql of statements)
    await asMigrator(database, async (migrator) => {
      await migrator.query(sql);
    });
}

/** Changes one server, and tells no other. */
async function secretly(id: string, ...statements: string[]): Promise<void> {
  const local = database.topology === 'galera' ? 'wsrep_on' : 'sql_log_bin';
  // A comparison waits until every server has applied the primary's writes.
  await verify();
  await run(id, `SET SESSION ${local} = 0`, ...statements);
}

async function verify(
  repair = false,
  onProgress?: (status: ComparisonStatus) => void,
): Promise<VerifyResult> {
  const options = { repair, ...(onProgress && { onProgress }) };
  return requestComparison(database.store, options, AbortSignal.timeout(VERIFY_TIMEOUT)).catch(
    async (error: unknown) =>
      assert.fail(`${String(error)}\n${JSON.stringify(await database.lease())}\n${database.logs()}`),
  );
}

async function assertEqual(): Promise<VerifyResult> {
  const result = await verify();
  assert.equal(result.state, 'equal', `${JSON.stringify(result)}\n${database.logs()}`);
  return result;
}

async function untilStatus(isSo: (status: ComparisonStatus) => boolean): Promise<void> {
  let status: ComparisonStatus | undefined;
  await until(
    () => `${isSo.toString()}: ${JSON.stringify(status)}\n${database.logs()}`,
    async () => (status = comparisonStatus(await database.lease())) !== undefined && isSo(status),
  );
}

async function roles(): Promise<Record<'primary' | 'standby' | 'other', string>> {
  await database.complete();
  const { primary, standby } = await database.healthy();
  const other = database.members.find(({ id }) => ![primary, standby?.id].includes(id));
  return { primary: primary ?? '', standby: standby?.id ?? '', other: other?.id ?? '' };
}

/** Waits until every server returns these rows, which is judged without the product's checksums. */
async function untilEverywhere(sql: string, expected: unknown): Promise<void> {
  for (const { id } of database.members)
    await until(
      () => `${id} has the rows of ${sql}\n${database.logs()}`,
      async () => JSON.stringify(await run(id, sql).catch(() => null)) === JSON.stringify(expected),
    );
}

/** Runs statements without a pause on several connections, until `work` is done. */
async function underWrites(statements: readonly string[], work: () => Promise<void>): Promise<void> {
  const { primary } = await roles();
  const over = new AbortController();
  const writers = statements.map(async (sql, at) => {
    const connection = await connected(database, database.isMultiPrimary ? `db-${(at % 3) + 1}` : primary);
    let writes = 0;
    for (; !over.signal.aborted; writes += 1)
      await connection.query(sql).catch((error: { errno?: number }) => {
        // Writers on different servers conflict with each other.
        if (!database.isMultiPrimary || error.errno !== 1213) throw error;
      });
    connection.destroy();
    return writes;
  });
  const [counts] = await Promise.all([Promise.all(writers), work().finally(() => over.abort())]);
  assert.ok(counts.every((writes) => writes > 0));
}

async function findsNothingInEqualServers(): Promise<void> {
  await migrate(
    'CREATE TABLE accounts (id INT PRIMARY KEY, balance INT NOT NULL, weight FLOAT, photo LONGBLOB)',
    'INSERT INTO accounts SELECT seq, 0, seq / 7, NULL FROM seq_1_to_5000',
    "UPDATE accounts SET photo = REPEAT('x', 3000000) WHERE id = 9",
    'CREATE TABLE keyless (note VARCHAR(20), amount INT)',
    "INSERT INTO keyless SELECT 'same', seq % 10 FROM seq_1_to_200",
    'CREATE TABLE `ödd ``name``/.` (a VARCHAR(9), b INT, PRIMARY KEY (a, b))',
    'CREATE TABLE aux (id INT PRIMARY KEY, price INT) WITH SYSTEM VERSIONING',
    'INSERT INTO aux VALUES (1, 1)',
    'UPDATE aux SET price = 2',
    'CREATE TABLE queue (id INT AUTO_INCREMENT PRIMARY KEY)',
    'CREATE SEQUENCE numbers INCREMENT BY 0 CACHE 2',
    'INSERT INTO aux VALUES (100 + NEXTVAL(numbers), 1)',
    'CREATE VIEW rich AS SELECT id FROM accounts WHERE balance > 9',
    'CREATE PROCEDURE pay(amount INT) SELECT amount',
    'CREATE TRIGGER priced BEFORE INSERT ON aux FOR EACH ROW SET NEW.price = NEW.price + 1',
    'CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO DO 1',
  );
  const { skipped = [] } = await assertEqual();
  assert.deepEqual(
    skipped.map(({ table }) => table),
    database.topology === 'galera' ? ['app.numbers'] : [],
  );
  await untilStatus(({ state }) => state === 'equal');
}

async function raisesNoFalseAlarm(): Promise<void> {
  const statements = [
    'UPDATE accounts SET balance = 1 - balance WHERE id = 1',
    'UPDATE accounts SET balance = balance + 1 WHERE id IN (2, 3)',
    'UPDATE accounts SET balance = balance + 1 WHERE id = 3',
    'BEGIN NOT ATOMIC INSERT INTO queue VALUES (); DELETE FROM queue WHERE id = LAST_INSERT_ID(); END',
    "INSERT INTO keyless VALUES ('hot', 1)",
  ];
  await underWrites(statements, async () => {
    for (let round = 0; round < 2; round += 1) await assertEqual();
  });
}

async function findsAndRepairsSecretChanges(): Promise<void> {
  const { primary, standby, other } = await roles();
  await secretly(
    standby,
    'UPDATE accounts SET weight = weight + 0.0001 WHERE id = 4242',
    'DELETE FROM keyless WHERE amount = 3 LIMIT 2',
    'INSERT INTO `ödd ``name``/.` VALUES ("é", 1)',
    'DROP VIEW rich',
  );
  let found: VerifyResult | undefined;
  await underWrites(['UPDATE accounts SET balance = balance + 1 WHERE id = 4243'], async () => {
    found = await verify();
  });
  assert.equal(found?.state, 'differs');
  assert.deepEqual(
    found.differences
      .map(({ server, table, kind, range }) => [server, table, kind, range])
      .toSorted((a, b) => String(a).localeCompare(String(b))),
    [
      [standby, 'app.accounts', 'rows', 'id above 4241 up to 4242'],
      [standby, 'app.keyless', 'rows', undefined],
      [standby, 'app.ödd `name`/.', 'rows', 'the whole table'],
      [standby, 'view app.rich', 'definition', undefined],
    ],
  );

  await until(database.logs.bind(database), async () => (await database.lease()).standby?.id === other);
  const { agentPort } = database.members.find(({ id }) => id === standby) ?? assert.fail();
  for (const path of database.isMultiPrimary ? ['replica', 'writer'] : ['replica'])
    assert.equal((await fetch(`http://127.0.0.1:${agentPort}/${path}`)).status, 503, `it is no ${path}`);
  await database.want(standby);
  await until(
    database.logs.bind(database),
    async () => (await database.lease()).obstacle?.includes('differs') === true,
  );
  assert.equal((await database.lease()).primary, primary);
  while (!(await database.store.change(await database.lease(), { wanted: null })).isDone);

  const { state, repaired = [] } = await verify(true);
  assert.deepEqual([state, repaired.map(({ server }) => server)], ['equal', [standby]], database.logs());
  assert.ok(existsSync(join(repaired[0]?.kept ?? '', 'app', 'accounts.ibd')));
  const sql =
    'SELECT weight, (SELECT COUNT(*) FROM keyless), (SELECT COUNT(*) FROM rich) FROM accounts WHERE id = 4242';
  await untilEverywhere(sql, await run(primary, sql));
  await assertEqual();
}

async function holdsSwitchoverAfterSchemaChange(): Promise<void> {
  const { primary, standby } = await roles();
  const { epoch } = await database.lease();
  await migrate(
    'ALTER TABLE accounts ADD token CHAR(36) DEFAULT UUID()',
    'ALTER TABLE accounts ALTER token DROP DEFAULT',
    'RENAME TABLE accounts TO members',
  );
  await database.want(standby);
  const sql = 'SELECT SUM(CRC32(token)) FROM members';
  const tokens = await run(primary, sql);
  assert.equal((await database.changed(epoch)).primary, standby);
  assert.deepEqual(await run(standby, sql), tokens);
  await untilEverywhere(sql, tokens);
  await untilStatus(({ state }) => state === 'equal');
}

async function holdsFailoverAfterSchemaChange(): Promise<void> {
  const { primary } = await roles();
  const { epoch } = await database.lease();
  await migrate('ALTER TABLE members ADD secret CHAR(36) DEFAULT UUID()');
  const sql = 'SELECT SUM(CRC32(secret)) FROM members';
  const secrets = await run(primary, sql);
  database.killServer(primary);
  await untilEverywhere(sql, secrets);
  assert.equal((await database.healthy()).primary, primary, `after epoch ${epoch}\n${database.logs()}`);
  await untilStatus(({ state }) => state === 'equal');
}

/** It follows a repair, after which the standby must know that its clone is the primary's. */
async function failsOverOnceRepaired(): Promise<void> {
  const { primary } = await roles();
  const { epoch } = await database.lease();
  await assertEqual();
  database.agents.get(primary)?.kill('SIGKILL');
  assert.notEqual((await database.changed(epoch)).primary, primary);
  database.start(primary);
}

async function asksWhenPrimaryStaysAway(): Promise<void> {
  const { primary, standby } = await roles();
  const { epoch } = await database.lease();
  await migrate('ALTER TABLE members ADD code CHAR(36) DEFAULT UUID()');
  database.agents.get(primary)?.kill('SIGKILL');
  await until(database.logs.bind(database), async () => (await database.lease()).blocked !== null);
  assert.equal((await database.lease()).epoch, epoch);
  await database.want(standby);
  assert.equal((await database.changed(epoch)).primary, standby);
  database.start(primary);
  const sql = 'SELECT SUM(CRC32(code)) FROM members';
  await untilEverywhere(sql, await run(standby, sql));
  await untilStatus(({ state }) => state === 'equal');
}

async function recoversFromRandomKeys(): Promise<void> {
  for (const name of ['first', 'second']) {
    const { primary } = await roles();
    await migrate(`CREATE TABLE ${name} (n INT)`, `INSERT INTO ${name} VALUES (1), (2), (3)`);
    await migrate(`ALTER TABLE ${name} ADD id CHAR(36) DEFAULT UUID() PRIMARY KEY`);
    const sql = `SELECT id, n FROM ${name} ORDER BY id`;
    const rows = (await run(primary, sql)) as [string, number][];
    await run(primary, `UPDATE ${name} SET n = n + 10`);
    await untilEverywhere(
      sql,
      rows.map(([id, n]) => [id, n + 10]),
    );
    await database.complete();
    await untilStatus(({ state }) => state === 'equal');
  }
}

async function continuesAfterFailover(): Promise<void> {
  const { primary, other } = await roles();
  await migrate(...Array.from({ length: 30 }, (_, n) => `CREATE TABLE many${n} (id INT PRIMARY KEY)`));
  await secretly(other, 'INSERT INTO written VALUES (77)');
  const { epoch } = await database.lease();
  const verifying = verify();
  await until(
    database.logs.bind(database),
    async () => (await database.lease()).comparison?.full !== undefined,
  );
  database.killServer(primary);
  const { state, differences } = await verifying;
  assert.ok((await database.lease()).epoch > epoch, 'the next primary has finished it');
  assert.equal(state, 'differs', database.logs());
  assert.ok(differences.every(({ table }) => table === 'app.written'));
  assert.equal((await verify(true)).state, 'equal', database.logs());
}

async function onlyReportsOlderDifferences(): Promise<void> {
  const { other } = await roles();
  await secretly(other, 'DELETE FROM members WHERE id = 5');
  // An earlier release has left neither a lineage nor a record.
  for (const agent of database.agents.values()) agent.kill('SIGKILL');
  await Promise.all([...database.agents.values()].map(({ ended }) => ended));
  for (const { id } of database.members) await rm(join(database.folder, id, 'compared-tables.json'));
  await database.store.change(await database.lease(), { comparison: null, verify: null });
  for (const { id } of database.members) database.start(id);
  await untilStatus(({ comparedAt }) => comparedAt !== undefined);
  const { state, differences, repaired } = comparisonStatus(await database.lease()) ?? assert.fail();
  assert.deepEqual(
    [state, differences[0]?.table, repaired],
    ['differs', 'app.members', undefined],
    database.logs(),
  );
}

for (const [name, differences] of chosen)
  describe(name, () => {
    before(async () => {
      database = await ReplicatedDatabase.create(3, differences);
      await begin(database);
      await database.complete();
    });
    after(() => database[Symbol.asyncDispose]());
    test('servers with every kind of object are equal', findsNothingInEqualServers);
    // With writers on every server, these ask more of Galera than with one.
    if (name !== 'galera') {
      test('rows that are written without a pause raise no alarm, and no write fails', raisesNoFalseAlarm);
      test(
        'silent changes are named, keep a server from serving, and are repaired on request',
        findsAndRepairsSecretChanges,
      );
    }
    // The rest has no writes on other servers, so it would repeat the Galera run.
    if (differences.isMultiPrimary) return;
    test('a switchover right after a schema change waits for the repair', holdsSwitchoverAfterSchemaChange);
    test(
      'a primary that crashes right after a schema change keeps its role and its values',
      holdsFailoverAfterSchemaChange,
    );
    test('a repaired standby takes over by itself', failsOverOnceRepaired);
    test('if that primary stays away, the operator chooses whose values count', asksWhenPrimaryStaysAway);
    test("servers that cannot apply a write to a random key get the primary's rows", recoversFromRandomKeys);
    // The lease keeps a comparison's progress and results in the same way for both topologies.
    if (differences.isGalera) return;
    test('the next primary continues a comparison', continuesAfterFailover);
    test(
      'a difference from before the first comparison is reported, and not repaired',
      onlyReportsOlderDifferences,
    );
  });
