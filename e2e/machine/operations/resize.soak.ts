/** Adds servers and changes `writers` through the file alone, while clients write. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { leaseFolder } from '@holdfast/machine/testing';
import { parseConnectionUrl } from '@holdfast/mariadb';
import { FileLeaseStore } from '@holdfast/mariadb-ha/cluster';
import { AddressWriters, NUMERIC_HOSTS } from '../../kubernetes/support/address-writers.ts';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { untilRedundant } from '@holdfast/machine/testing/database-sql';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';
import { isSafe, urlOf } from './database.ts';

const file = (database: string): string => `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { ${database}, memory: 32Mi }
migrations: { path: ./migrations }
`;
const files = { 'migrations/V1__written.sql': 'CREATE TABLE written (id BIGINT PRIMARY KEY);' };

/** Returns when a member's last clone began and when its server first responded, as ISO times. */
function cloneAndStart(app: AppFolder, member: string): [string, string] {
  const log = readFileSync(join(app.state.logs, `${member}.log`), 'utf8');
  const clone = log.match(/^\S+(?= agent: clones the data)/gm)?.at(-1);
  const start = /^\S+(?= agent: MariaDB answers)/m.exec(log)?.[0];
  assert.ok(clone !== undefined && start !== undefined, `${member} has logged its clone and its start`);
  return [clone, start];
}

async function start(app: AppFolder): Promise<AddressWriters> {
  await app.must('up', '--detach');
  await untilRedundant(app);
  return new AddressWriters(NUMERIC_HOSTS, await urlOf(app, 'web'));
}

async function underWrites(
  t: TestContext,
  writers: AddressWriters,
  change: () => Promise<void>,
): Promise<void> {
  await writers.goOn();
  const since = performance.now();
  await change();
  await writers.goOn();
  const pause = writers.longestPause(since);
  const failed = writers.writes.filter(({ at, outcome }) => at > since && outcome !== 'acknowledged');
  t.diagnostic(
    `it took ${Math.round(performance.now() - since)} ms, writes paused for ${pause} ms, and ${failed.length} failed`,
  );
  assert.deepEqual(await writers.contradictions(), []);
}

for (const [topology, from, to] of [
  ['replication', 2, 4],
  ['galera', 3, 5],
] as const)
  test(`${topology} grows from ${from} to ${to} servers, and the read address uses them`, async (t) => {
    await using app = await AppFolder.create(file(`topology: ${topology}, instances: ${from}`), { files });
    await using writers = await start(app);
    const { port } = parseConnectionUrl(await urlOf(app, 'web', '--read'));
    const before = app.pids();
    await underWrites(t, writers, async () => {
      await app.edit(`instances: ${from}`, `instances: ${to}`);
      await app.must('up');
      await eventually(
        'reads reach every replica',
        async () => (await writers.across('@@port', port)).length === to - 1,
      );
    });
    assert.partialDeepStrictEqual(app.pids(), before, 'nothing has restarted');
    if (topology === 'galera') {
      const fourth = cloneAndStart(app, 'database-4');
      const fifth = cloneAndStart(app, 'database-5');
      assert.ok(fourth[1] < fifth[0] || fifth[1] < fourth[0], `${fourth.join()} overlaps ${fifth.join()}`);
    }

    // The old agents follow a primary that they were not started with, and forget the new members again.
    await app.must('database', 'switchover', '--to', `database-${to}`);
    await writers.goOn();
    await eventually('another server could take over', () => isSafe(app));
    await app.edit(`instances: ${to}`, `instances: ${from}`);
    await app.must('up');
    await eventually('the new members are gone', async () => {
      const { members } = await new FileLeaseStore(leaseFolder(app.state)).read();
      return members === null && app.pids()[`database-${to}`] === undefined && isSafe(app);
    });
    await app.must('down');
    await app.must('up', '--detach');
    await writers.goOn();
    assert.deepEqual(await writers.contradictions(), []);
  });

test('`writers` changes to all and back, and no service restarts', async (t) => {
  await using app = await AppFolder.create(file('topology: galera, writers: one'), { files });
  await using writers = await start(app);
  const service = app.pids()['web-1'];
  for (const [from, to, syncWait] of [
    ['one', 'all', '15'],
    ['all', 'one', '0'],
  ] as const)
    await underWrites(t, writers, async () => {
      const before = app.pids();
      await app.edit(`writers: ${from}`, `writers: ${to}`);
      await app.must('up');
      await eventually(`${to} of the servers take writes`, async () => {
        const isRestarted = Object.entries(app.pids()).every(
          ([id, pid]) => !id.startsWith('database') || pid !== before[id],
        );
        const reached = await writers.across('@@port');
        return isRestarted && reached.length === (to === 'all' ? 3 : 1) && isSafe(app);
      });
      assert.deepEqual(await writers.across('@@wsrep_sync_wait'), [syncWait]);
    });
  assert.equal(app.pids()['web-1'], service);
});
