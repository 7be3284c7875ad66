/** Upgrades the MariaDB of a running application by replacing the installed programs, and running `up`. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection } from 'mysql2/promise';
import { memberFolder } from '@holdfast/machine/drills';
import { connectionOptions } from '@holdfast/mariadb';
import { lastUsedVersion } from '@holdfast/mariadb-ha/server';
import { dataVersion } from '@holdfast/mariadb-ha/testing';
import { until } from '@holdfast/testing/command';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import {
  adminUrls,
  membersOf,
  readAll,
  serverPids,
  untilAll,
  untilRedundant,
  write,
} from '@holdfast/machine/testing/database-sql';
import { InstalledMariadb } from '@holdfast/testing/installed-mariadb';
import { services } from '@holdfast/testing/services';

const SERIES = "SELECT SUBSTRING_INDEX(VERSION(), '.', 2)";
const PARENT = 'CREATE TABLE parent (name VARCHAR(20) PRIMARY KEY) DEFAULT CHARSET=utf8mb4';
const CHILD =
  'CREATE TABLE child (name VARCHAR(20) PRIMARY KEY, FOREIGN KEY (name) REFERENCES parent (name)) DEFAULT CHARSET=utf8mb4';
const COLLATION = "SELECT TABLE_COLLATION FROM information_schema.TABLES WHERE TABLE_NAME = 'child'";

async function started(topology: string, installed: InstalledMariadb): Promise<AppFolder> {
  const file = `name: shop
services:
  web: { run: "${services.counter}", instances: { min: 1 } }
database: { topology: ${topology}, memory: 32Mi }
`;
  return AppFolder.create(file, { env: { PATH: installed.path } });
}

const allow = (app: AppFolder, series: string): Promise<void> =>
  app.edit('memory: 32Mi', `upgradeTo: "${series}", memory: 32Mi`);

async function refuses(app: AppFolder, message: RegExp): Promise<void> {
  const pids = serverPids(app);
  const { code, stderr } = await app.run(['up', '--detach']);
  assert.equal(code, 2, stderr);
  assert.match(stderr, message);
  assert.deepEqual(serverPids(app), pids);
}

/** Only TLS 1.2 names the type of the server's key in the cipher. */
async function cipherOf(app: AppFolder): Promise<string> {
  const [url = ''] = await adminUrls(app);
  const ssl = { rejectUnauthorized: false, minVersion: 'TLSv1.2', maxVersion: 'TLSv1.2' };
  await using connection = await createConnection({ ...connectionOptions(url), ssl });
  return JSON.stringify((await connection.query("SHOW STATUS LIKE 'Ssl_cipher'"))[0]);
}

for (const from of ['10.11', '11.4'] as const)
  test(`a single server goes from ${from} to 11.8 although the upgrade is killed, and never goes back`, async () => {
    await using installed = await InstalledMariadb.create(from);
    await using app = await started('single', installed);
    await app.must('up', '--detach');
    // An RSA key would be one that the server has spent seconds to generate.
    if (from === '11.4') assert.match(await cipherOf(app), /ECDSA/);
    await write(
      app,
      PARENT,
      "INSERT INTO parent VALUES ('a')",
      'CREATE FUNCTION answer() RETURNS INT RETURN 42',
    );
    await readAll(app, "CREATE USER reporter IDENTIFIED BY 'secret'");
    const owned = `SELECT GROUP_CONCAT(User, Host ORDER BY User, Host),
      (SELECT GROUP_CONCAT(name ORDER BY name) FROM mysql.proc WHERE db <> 'sys' AND definer LIKE 'holdfast%') FROM mysql.global_priv`;
    const before = await readAll(app, owned);
    const [collation] = await readAll(app, COLLATION.replace('child', 'parent'));
    if (from === '10.11') {
      await installed.install('11.4');
      await allow(app, '11.4');
      await refuses(app, /to MariaDB 11\.4 needs mariadb-upgrade of that series, but that of 10\.11/);
      await app.edit('upgradeTo: "11.4", ', '');
    }

    await installed.install('11.8');
    await refuses(app, new RegExp(`Use MariaDB ${from} again, or .*upgradeTo: "11.8"`));
    await allow(app, '11.8');
    const up = app.start(['up', '--detach']);
    const log = join(app.state.database, 'mariadb-upgrade.log');
    const isAltering = (): boolean =>
      existsSync(log) && readFileSync(log, 'utf8').includes('fix_privilege_tables');
    await until('the upgrade alters the system tables', isAltering);
    for (const { pid, id } of app.processes()) if (id === undefined) killNow(pid);
    await up.result;
    assert.ok(existsSync(join(app.state.database, 'data', 'upgrade-unfinished')));
    await app.must('up', '--detach');

    assert.equal(await write(app, SERIES), '11.8');
    assert.match(dataVersion(join(app.state.database, 'data')) ?? '', /^11\.8\./);
    assert.doesNotMatch(await readFile(log, 'utf8'), /^error/im);
    assert.deepEqual(await readAll(app, owned), before);
    assert.equal(await write(app, CHILD, "INSERT INTO child VALUES ('a')", COLLATION), collation);
    assert.equal(await write(app, 'SELECT answer()'), '42');
    await installed.install(from);
    await refuses(app, /last used by MariaDB 11\.8.*Use MariaDB 11\.8 or newer/);
  });

test('a database that was created on 11.8 has the default collation of that series', async () => {
  await using installed = await InstalledMariadb.create('11.8');
  await using app = await started('single', installed);
  await app.must('up', '--detach');
  assert.equal(await write(app, PARENT, CHILD, COLLATION), 'utf8mb4_uca1400_ai_ci');
  assert.ok(!existsSync(join(app.state.database, 'mariadb-upgrade.log')));
});

/** Kills a member, which stays down until the next `up`. */
async function kill(app: AppFolder, id: string): Promise<void> {
  await app.killController();
  const count = serverPids(app).length;
  const agent = app.pids()[id];
  assert.ok(agent !== undefined);
  killNow(agent);
  await until(`${id} has stopped`, () => serverPids(app).length < count);
}

/** Inserts until it is stopped, and returns the ids that were acknowledged. */
async function keepWriting(app: AppFolder, signal: AbortSignal): Promise<number[]> {
  const acknowledged: number[] = [];
  for (let id = 1; !signal.aborted; id += 1) {
    await write(app, `INSERT INTO written VALUES (${id})`).then(
      () => acknowledged.push(id),
      () => undefined,
    );
    await delay(50);
  }
  return acknowledged;
}

for (const topology of ['replication', 'galera'])
  test(`${topology} goes from 10.11 to 11.8 under writes, replicas first, and clones keep the collation`, async () => {
    await using installed = await InstalledMariadb.create('10.11');
    await using app = await started(topology, installed);
    await app.must('up', '--detach');
    await untilRedundant(app);
    await write(app, PARENT, 'CREATE TABLE written (id INT PRIMARY KEY)');
    const members = await membersOf(app);
    const [primary = '', crashed = '', lost = ''] = members
      .toSorted((a, b) => a.role.localeCompare(b.role))
      .map(({ id }) => id);
    const dataOf = (id: string): string => join(memberFolder(app.state, id), 'data');
    const proxy = app.pids()['database-proxy'];
    const over = new AbortController();
    using _ = { [Symbol.dispose]: () => over.abort() };
    const writing = keepWriting(app, over.signal);

    // One replica meets the new series after a crash, and the other one with a clone of the old series.
    await installed.install('11.8');
    await allow(app, '11.8');
    await kill(app, lost);
    await rm(dataOf(lost), { recursive: true });
    // Galera would lose its majority.
    if (topology === 'replication') await kill(app, crashed);
    await app.must('up', '--detach');
    await until('the primary is upgraded', () =>
      existsSync(join(memberFolder(app.state, primary), 'mariadb-upgrade.log')),
    );
    for (const id of [crashed, lost]) assert.match(dataVersion(dataOf(id)) ?? '', /^11\.8\./);
    await untilAll(app, SERIES, '11.8');
    await untilRedundant(app);
    over.abort();
    const ids = await writing;
    await untilAll(app, `SELECT COUNT(*) FROM written WHERE id IN (${ids.join()})`, String(ids.length));
    // A write of the upgrade in a binary log or in Galera would have forced a re-clone.
    for (const id of [primary, crashed]) assert.ok(!existsSync(`${dataOf(id)}.replaced`), id);
    assert.equal(app.pids()['database-proxy'], proxy);

    const { id: replica = '' } = (await membersOf(app)).find(({ role }) => role === 'replica') ?? {};
    await kill(app, replica);
    await rm(dataOf(replica), { recursive: true });
    await app.must('up', '--detach');
    await untilRedundant(app);
    await write(app, CHILD);
    await untilAll(
      app,
      `SELECT (${COLLATION}), @@character_set_collations = '', @@innodb_snapshot_isolation + 0`,
      'utf8mb4_general_ci 1 0',
    );
    await installed.install('10.11');
    await refuses(app, /last used by MariaDB 11\.8/);
  });

test('data is converted to an untested series only once the file names it', async () => {
  await using installed = await InstalledMariadb.create('10.11');
  await using app = await started('replication', installed);
  await app.must('up', '--detach');
  const before = serverPids(app);
  const ids = (await membersOf(app)).map(({ id }) => id);
  for (const name of ['mariadbd', 'mariadb-upgrade'])
    await installed.script(
      name,
      `[ "$1" = --version -o "$2" = --version ] && echo "${name} Ver 11.0.6" || exec ${name === 'mariadbd' ? '/usr/sbin' : '/usr/bin'}/${name} "$@"`,
    );
  await refuses(app, /database\.upgradeTo: "11\.0"/);
  assert.match((await app.run(['doctor'])).stdout, /tested with MariaDB 10\.11, 11\.4 and 11\.8/);
  await app.edit('memory: 32Mi', 'memory: 32Mi, upgradeTo: "11.0"');
  await app.must('up', '--detach');
  await until('every server has the new series', async () =>
    ids.every((id) => lastUsedVersion(memberFolder(app.state, id)) === '11.0.6'),
  );
  assert.notDeepEqual(serverPids(app), before);
});

for (const topology of ['single', 'replication', 'galera'])
  test(`${topology}: a server that crashes after a system upgrade leaves its data alone, and returns with the former series`, async () => {
    await using installed = await InstalledMariadb.create('10.11');
    await using app = await started(topology, installed);
    await app.must('up', '--detach');
    if (topology !== 'single') await untilRedundant(app);
    await write(app, PARENT, "INSERT INTO parent VALUES ('a')");
    const ran = join(app.path, 'ran');
    await installed.script(
      'mariadbd',
      `[ "$1" = --version -o "$2" = --version ] && echo "mariadbd Ver 11.8.3" || { echo "$@" >> "${ran}"; exit 1; }`,
    );
    for (const pid of serverPids(app)) killNow(pid);
    await until('the status gives both ways out', async () =>
      /Use MariaDB 10\.11 again, or .*upgradeTo: "11\.8"/.test((await app.run(['status'])).stdout),
    );
    assert.ok(!existsSync(ran), 'the newer server has not run');
    await installed.install('10.11');
    await untilAll(app, 'SELECT name FROM shop.parent', 'a');
  });
