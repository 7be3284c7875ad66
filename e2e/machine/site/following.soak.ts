/** A replica site that may only read the store, while both sites change. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { chunkName } from '@holdfast/backup/testing';
import { sha256 } from '@holdfast/base';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import {
  assertRefused,
  filesBelow,
  idsIn,
  listing,
  mark,
  must,
  order,
  start,
} from '@holdfast/backup/testing/shop';
import { until } from '@holdfast/testing/until';
import { killNow, type AppFolder } from '@holdfast/machine/testing/app-folder';
import { readAll, untilAll, untilRedundant, write } from '@holdfast/machine/testing/database-sql';
import { InstalledMariadb } from '@holdfast/testing/installed-mariadb';
import { caughtUp, createSite, FOLLOW, rangeOf, startPrimary, WITHIN } from './sites.ts';

function assertFailed({ code, stdout, stderr }: Awaited<ReturnType<AppFolder['run']>>, cause: RegExp): void {
  assert.equal(code, 1, stdout + stderr);
  assert.match(stdout, cause, stdout + stderr);
}

async function addVolumes(site: AppFolder): Promise<void> {
  await site.edit(
    'volumes:\n',
    'volumes:\n      scans: { path: /scans }\n      cache: { path: /cache, backup: false }\n',
  );
  await must(site, 'up', '--detach');
}

describe('a replica site with read access only', () => {
  const resources = new AsyncDisposableStack();
  const installed = new Map<AppFolder, InstalledMariadb>();
  let east: AppFolder;
  let west: AppFolder;
  let s3: S3Server;

  async function siteWith(env: S3Server['env']): Promise<AppFolder> {
    const mariadb = resources.use(await InstalledMariadb.create('10.11'));
    const backup = { to: `s3://${BUCKET}/shop`, endpoint: s3.endpoint, keep: '7d' };
    const site = resources.use(await createSite({ backup, env: { ...env, PATH: mariadb.path } }));
    installed.set(site, mariadb);
    return site;
  }

  async function assertFollows(
    how: 'by the log' | 'by a base backup',
    event: () => Promise<unknown>,
  ): Promise<void> {
    const range = await rangeOf(west);
    await event();
    await caughtUp(east, west);
    assert.equal(await idsIn(west), await idsIn(east));
    assert.equal((await rangeOf(west)) === range, how === 'by the log', await must(west, 'logs', 'backup'));
  }

  before(async () => {
    s3 = resources.use(await S3Server.start());
    east = await siteWith(s3.env);
    west = await siteWith(await s3.addReader());
    await startPrimary(east, west);
    await must(west, ...FOLLOW);
  });
  after(() => resources.disposeAsync());

  it('cannot be promoted, which the drill says beforehand', () =>
    assertFollows('by the log', async () => {
      assert.match(await must(west, 'drill', 'lose-site'), /may write to the store.*AccessDenied/);
      for (const flags of [[], ['--force', '--yes']])
        assertRefused(await west.run(['site', 'promote', ...flags], WITHIN), 1, /AccessDenied/);
    }));

  it('fails the drill while a promotion would lose a file, or compute other values', () =>
    assertFollows('by a base backup', async () => {
      const drill = () => west.run(['drill', 'lose-site'], WITHIN);
      await west.edit('  site:\n', '  site:\n    delay: 1h\n');
      await must(west, 'up', '--detach');
      await addVolumes(east);
      writeFileSync(join(east.state.volumes, 'files/invoice'), 'paid');
      await must(east, 'backup', 'now');
      await mark(east);
      const chunk = join(s3.folder, 'shop', chunkName(sha256('paid').slice(0, 40)));
      const intact = readFileSync(chunk);
      writeFileSync(chunk, Buffer.alloc(intact.length));
      assertFailed(await drill(), /has the volume scans[^]*the file invoice would be lost/);
      writeFileSync(chunk, intact);
      await addVolumes(west);

      const mariadb = installed.get(east) ?? assert.fail();
      await mariadb.script('mariadb-backup', 'exit 1');
      await write(
        east,
        'CREATE TABLE tokens (id INT PRIMARY KEY) SELECT 1 AS id',
        'ALTER TABLE tokens ADD token CHAR(36) DEFAULT UUID()',
      );
      await until(
        'the change is archived',
        WITHIN,
        async () => (await east.status()).backup?.inexact !== undefined,
      );
      assertFailed(await drill(), /tokens may have other values/);
      await mariadb.install('10.11');

      await must(east, 'backup', 'now');
      assert.match(await must(west, 'drill', 'lose-site'), /The volume cache is not backed up/);
      await west.edit('    delay: 1h\n', '');
      await must(west, 'up', '--detach');
    }));

  it('is killed during a schema change', () =>
    assertFollows('by a base backup', async () => {
      const mariadb = installed.get(west) ?? assert.fail();
      const marker = join(mariadb.folder, 'applying');
      await mariadb.script('mariadb-binlog', `touch '${marker}'; exec sleep 600`);
      await write(east, 'CREATE TABLE later (id INT PRIMARY KEY)');
      await until('it applies the change', WITHIN, async () => existsSync(marker));
      await until(
        'nothing runs',
        WITHIN,
        async () => west.processes().map(({ pid }) => killNow(pid)).length === 0,
      );
      await mariadb.install('10.11');
      await must(west, 'up', '--detach');
    }));

  it('gets past a gap', () =>
    assertFollows('by a base backup', async () => {
      const pid = east.pids()['backup'] ?? assert.fail();
      process.kill(pid, 'SIGSTOP');
      await order(east, 1);
      const last =
        filesBelow(east.state.database).findLast((path) => /binlog\.\d+$/.test(path)) ?? assert.fail();
      await until('the write is purged', WITHIN, async () => {
        await readAll(east, 'FLUSH BINARY LOGS');
        await readAll(east, 'PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY');
        return !existsSync(last);
      });
      killNow(pid);
      await until('the archive has a gap', WITHIN, async () => (await listing(east)).windows.length > 1);
    }));

  it('is overtaken by retention', () =>
    assertFollows('by a base backup', async () => {
      await must(west, 'down');
      await order(east, 2);
      await east.edit('keep: 7d', 'keep: 1s');
      await start(east);
      const needed = filesBelow(join(s3.folder, 'shop/log')).at(-1) ?? assert.fail();
      await until('the entry has expired', WITHIN, async () => {
        await must(east, 'backup', 'now');
        return !existsSync(needed);
      });
      await east.edit('keep: 1s', 'keep: 7d');
      await start(east);
      await must(west, 'up', '--detach');
    }));

  it('is set up again after the loss of its disk', async () => {
    await must(west, 'down');
    rmSync(west.state.root, { recursive: true });
    await must(west, ...FOLLOW);
    await assertFollows('by the log', () => order(east, 3));
  });

  it('follows through an upgrade of MariaDB at both sites', async () => {
    for (const site of [west, east])
      await assertFollows('by the log', async () => {
        await installed.get(site)?.install('11.8');
        await site.edit('  memory: 32Mi', "  memory: 32Mi\n  upgradeTo: '11.8'");
        await start(site);
        await untilAll(site, "SELECT SUBSTRING_INDEX(VERSION(), '.', 2)", '11.8');
        await write(east, `ALTER TABLE later ADD ${site === west ? 'west' : 'east'} TEXT`);
      });
  });

  it('follows through changes of the topology at both sites', async () => {
    for (const [site, from, to] of [
      [west, 'single', 'replication'],
      [east, 'single', 'replication'],
      [east, 'replication', 'galera'],
    ] as const)
      await assertFollows('by the log', async () => {
        await site.edit(`topology: ${from}`, `topology: ${to}`);
        await start(site);
        await untilRedundant(site);
      });
    assert.match(await must(west, 'database', 'verify', '--site'), /same definitions/);
  });
});
