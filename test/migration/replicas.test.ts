/** Tests a backfill on a primary with a stalled replica. It waits for the replica only if it was given its URL. */

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { replicaUrls } from '../../src/cli/migrate/migrate-database.ts';
import type { MigrationProgress } from '../../src/migration/progress.ts';
import { freePort } from '../support/free-port.ts';
import { testAccounts, type TestServer } from '../support/mariadb.ts';
import { startReplicated, type ReplicatedServers } from '../support/replicated-mariadb.ts';
import { setOf, withDatabase } from './support.ts';

let servers: ReplicatedServers;
let primary: TestServer;
let replica: TestServer;
before(async () => {
  servers = await startReplicated();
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
  const [one, other] = ['mysql://a:b@one:3306/', 'mysql://a:b@other/'];
  assert.deepEqual(replicaUrls({ env: { REPLICA_URLS: ` ${one}\n${other} ` } }), [one, other]);
  assert.throws(
    () => replicaUrls({ env: { REPLICA_URLS: 'postgres://a:hidden@one/' } }),
    (error: Error) => {
      assert.doesNotMatch(error.message, /hidden/);
      return true;
    },
  );
});
