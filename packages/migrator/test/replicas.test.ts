/**
 * Tests a backfill on a primary with a stalled replica. It waits for the replica only if it was given its URL.
 * Then the replica catches up, and must have the values that the primary has computed.
 */

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { after, before, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { replicaUrls } from '@holdfast/cli/testing';
import { copyTable } from '@holdfast/mariadb/tables';
import type { MigrationProgress } from '../src/progress.ts';
import { createConnection } from 'mysql2/promise';
import { freePort } from '@holdfast/testing/free-port';
import { eventually } from '@holdfast/router/testing/haproxy';
import { testAccounts, type TestServer } from '@holdfast/mariadb-ha/testing/mariadb';
import { startReplicated, type ReplicatedServers } from '@holdfast/mariadb-ha/testing/replicated-mariadb';
import { setOf, withDatabase } from './support.ts';

let servers: ReplicatedServers;
let primary: TestServer;
let replica: TestServer;
before(async () => {
  // With a reported host, the migrator treats the primary as a replication member.
  servers = await startReplicated(['--binlog-format=ROW', '--report-host=member']);
  ({ primary, replica } = servers);
});
after(() => servers.close());

const files = {
  'V1__t.sql': `CREATE TABLE t (id INT PRIMARY KEY, n INT NOT NULL DEFAULT 0);
INSERT INTO t (id) SELECT seq FROM seq_1_to_300;`,
  'V2__fill.sql': `-- holdfast: backfill t by id, 100 rows
UPDATE t SET n = n + 1 WHERE id BETWEEN @chunk_first AND @chunk_last;`,
};
const changed = 'SELECT COUNT(*) FROM t WHERE n = 1';

test("a backfill that was not given a replica's URL does not wait for it", () =>
  withDatabase(primary, async ({ run, rows }) => {
    const waits: MigrationProgress[] = [];
    await run(setOf(files), { progress: (event) => event.kind === 'throttled' && waits.push(event) });
    assert.deepEqual(waits, []);
    assert.deepEqual(await rows(changed), [[300]]);
  }));

test('an unreachable replica is waited for until the run is stopped', () =>
  withDatabase(primary, async ({ run, rows }) => {
    const port = await freePort();
    const stop = new AbortController();
    const waits: string[] = [];
    const progress = (event: MigrationProgress): void => {
      if (event.kind !== 'throttled') return;
      waits.push(event.reason);
      stop.abort(new Error('enough'));
    };
    const replicas = [`mysql://somebody:secret@127.0.0.1:${port}/`];
    await assert.rejects(run(setOf(files), { replicas, progress, signal: stop.signal }), {
      message: 'enough',
    });
    assert.match(waits.join(), new RegExp(`^the replica 127.0.0.1:${port} can't be queried: .*ECONNREFUSED`));
    assert.deepEqual(await rows(changed), [[0]]);
  }));

test("a backfill that was given a replica's URL continues only when the replica has caught up", () =>
  withDatabase(primary, async ({ run, rows }) => {
    const reasons: string[] = [];
    let changedBefore: Promise<unknown[][]> | undefined;
    const progress = (event: MigrationProgress): void => {
      if (event.kind !== 'throttled') return;
      reasons.push(event.reason);
      changedBefore ??= lookAndCatchUp();
    };
    const lookAndCatchUp = async (): Promise<unknown[][]> => {
      const found = await rows(changed);
      await servers.catchUp();
      return found;
    };
    await run(setOf(files), { replicas: [replica.urlOf(testAccounts.migrator)], progress });
    assert.equal(reasons[0], `the replica 127.0.0.1:${replica.port} is behind`);
    assert.deepEqual(await changedBefore, [[0]]);
    assert.deepEqual(await rows(changed), [[300]]);
  }));

test('replicas are named by a variable, and an invalid URL is refused without showing its password', () => {
  assert.deepEqual(replicaUrls({ env: {} }), []);
  const one = 'mysql://a:b@one:3306/';
  const other = 'mysql://a:b@other/';
  assert.deepEqual(replicaUrls({ env: { REPLICA_URLS: ` ${one}\n${other} ` } }), [one, other]);
  assert.throws(
    () => replicaUrls({ env: { REPLICA_URLS: 'postgres://a:hidden@one/' } }),
    (error: Error) => {
      assert.doesNotMatch(error.message, /hidden/);
      return true;
    },
  );
});

test('a new database has the same computed values on its replica, even after an interrupted run', () =>
  withDatabase(primary, async ({ run, rows, admin }) => {
    await servers.catchUp();
    const set = setOf({
      'V1__rows.sql': `CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1), (2);
CREATE TABLE items (id INT PRIMARY KEY REFERENCES orders (id) ON DELETE CASCADE); INSERT INTO items VALUES (1);
CREATE TABLE bare (n INT); INSERT INTO bare VALUES (1), (2);`,
      'V2__tokens.sql': `ALTER TABLE bare ADD id CHAR(36) DEFAULT UUID() PRIMARY KEY;
ALTER TABLE orders ADD token CHAR(36) DEFAULT UUID() UNIQUE;`,
    });
    const shadow = { temporary: tmpdir(), searchPath: process.env['PATH'] ?? '' };
    // A view of that name makes the copy fail after the first ALTER TABLE has been committed.
    await run({ ...set, files: set.files.slice(0, 1) }, { shadow });
    await admin.query(`CREATE VIEW ${copyTable} AS SELECT 1`);
    await assert.rejects(run(set, { shadow, isUnused: true }), /V2__tokens.sql:1/);
    await admin.query(`DROP VIEW ${copyTable}`);
    await run(set, { shadow, isUnused: true });

    const sql =
      'SELECT token, bare.id FROM app.orders JOIN app.bare ON n = orders.id JOIN app.items ORDER BY n';
    const expected = await rows(sql);
    assert.equal(expected.length, 2);
    const copy = await createConnection({ uri: replica.url(), rowsAsArray: true });
    await eventually('the replica has the same values', async () =>
      isDeepStrictEqual((await copy.query(sql).catch(() => []))[0], expected),
    ).finally(() => copy.destroy());
  }));
