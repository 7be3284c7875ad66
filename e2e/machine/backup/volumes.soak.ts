/** Backs the volumes of an application on a machine up, to S3 and to a folder, and restores them. Each test continues from the previous one. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { backupFiles } from '@holdfast/machine/daemons';
import { volumeFolder } from '@holdfast/machine/testing';
import { until } from '@holdfast/testing/command';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { quoted } from '@holdfast/testing/services';
import { FILE_SERVER, filesAt, undoOf } from './file-server.ts';
import { BUCKET, S3Server } from '@holdfast/backup/testing/s3-server';
import {
  ageKey,
  assertRefused,
  filesBelow,
  idsIn,
  inBucket,
  json,
  loseMachine,
  mark,
  must,
  order,
  ORDERS,
  start,
  untilBackup,
} from '@holdfast/backup/testing/shop';

const FILES = { ...ORDERS, 'files.cjs': FILE_SERVER };
const serving = (variable: string): string =>
  JSON.stringify(`${quoted(process.execPath)} files.cjs ${variable}`);

function blogFile(backup: string): string {
  return `name: shop
services:
  web:
    run: ${serving('HOLDFAST_VOLUME_UPLOADS')}
    instances: { min: 1 }
    volumes: { uploads: { path: /uploads }, thumbnails: { path: /thumbnails, backup: false } }
  cache:
    run: ${serving('HOLDFAST_VOLUME_DATA')}
    instances: { min: 1, max: 1 }
    volumes: { data: { path: /data, perInstance: true } }
routes: { /: web, /cache: cache }
database: { topology: single, memory: 32Mi }
migrations: {}
backup: { ${backup} }
`;
}

async function send(app: AppFolder, path: string, method = 'GET'): Promise<string> {
  let files: unknown;
  await until(
    () => `${path} responds: ${String(files)}`,
    async () => {
      files = await filesAt(`http://127.0.0.1:${await app.routerPort()}${path}`, method).catch(
        (error: unknown) => error,
      );
      return typeof files === 'string';
    },
  );
  return files as string;
}

const stateOf = async (app: AppFolder): Promise<string[]> => [
  await idsIn(app),
  await send(app, '/'),
  await send(app, '/cache/'),
];

describe('an application with volumes and encrypted backups in S3', () => {
  const { identity, recipient } = ageKey();
  const RESTORED = ['1,2', 'first=1,second=2', 'memory=early'];
  let s3: S3Server;
  let app: AppFolder;
  let undo: string[];
  let target: string;
  before(async () => {
    s3 = await S3Server.start();
    const yaml = blogFile(`${inBucket(s3)}, encrypt: [${recipient}], snapshots: '0 0 1 1 *'`);
    app = await AppFolder.create(yaml, { env: s3.env, files: { ...FILES, 'key.txt': identity } });
    await start(app);
  });
  after(async () => {
    await app?.dispose();
    await s3?.[Symbol.asyncDispose]();
  });

  it('stores each volume that has backups enabled, and lists and verifies it', async () => {
    await send(app, '/first=1', 'PUT');
    await send(app, '/cache/memory=early', 'PUT');
    await order(app, 1);
    assert.match(
      await must(app, 'backup', 'now'),
      /volume data.1 is stored: 1 file[^]*volume uploads is stored: 1 file/,
    );
    const { volumes } = await json<{ volumes: { volume: string }[] }>(app, 'backup', 'list');
    assert.deepEqual(
      volumes.map(({ volume }) => volume),
      ['data.1', 'uploads'],
    );
    assert.match(await must(app, 'backup', 'status'), /^volumes +\d.* ago$/m);
    assert.match(
      await must(app, 'backup', 'verify'),
      /^Verified[^]*snapshots are intact, with 2 files, and equal the live volumes\./,
    );
    const objects = filesBelow(join(s3.folder, 'shop', 'chunks'));
    assert.ok(
      objects.length > 2 &&
        objects.every((path) => readFileSync(path, 'latin1').startsWith('age-encryption.org/')),
    );
  });

  it('restores the files of a time between two snapshots, and stops the service that would overwrite them', async () => {
    await send(app, '/second=2', 'PUT');
    await order(app, 2);
    target = await mark(app);
    await send(app, '/first', 'DELETE');
    await send(app, '/third=3', 'PUT');
    await send(app, '/cache/memory=late', 'PUT');
    await order(app, 3);
    assertRefused(
      await app.run(['restore', '--to', target]),
      2,
      /volume uploads gets .* from the snapshots of \S+ and \S+\.\n[^]*stops cache[^]*add --yes/,
    );
    const { 'web-1': pid } = app.pids();
    undo = undoOf(await must(app, 'restore', '--to', target, '--yes', '--no-restart'));
    assert.deepEqual(await stateOf(app), RESTORED);
    assert.equal(app.pids()['web-1'], pid);
    assert.deepEqual(readdirSync(volumeFolder(app.state, 'uploads')), ['first', 'second']);
  });

  it('undoes that, and restores again while it is stopped', async () => {
    await must(app, ...undo, '--yes');
    assert.deepEqual(await stateOf(app), ['1,2,3', 'second=2,third=3', 'memory=late']);
    await must(app, 'down');
    await must(app, 'restore', '--to', target, '--yes');
    assert.deepEqual(await stateOf(app), RESTORED);
    await untilBackup(app);
  });

  it('is unchanged, and restarts its stopped service, when a restore is killed', async () => {
    const restoring = app.start([...undo, '--yes']);
    await until(
      () => `the restore stops cache: ${restoring.output()}`,
      () => existsSync(backupFiles(app.state).stopped),
    );
    restoring.signal('SIGSTOP');
    await until('cache has stopped', () => app.pids()['cache-1'] === undefined);
    restoring.signal('SIGKILL');
    await restoring.result;
    assert.deepEqual(await stateOf(app), RESTORED);
  });

  it('makes a staging copy', async () => {
    await using copy = await AppFolder.create(readFileSync(join(app.path, 'holdfast.yaml'), 'utf8'), {
      env: s3.env,
      files: FILES,
    });
    await must(app, 'restore', '--into', copy.path, '--yes');
    assert.equal(readFileSync(join(volumeFolder(copy.state, 'uploads'), 'second'), 'utf8'), '2');
    assert.equal(readFileSync(join(volumeFolder(copy.state, 'data', 1), 'memory'), 'utf8'), 'early');
  });

  it('is restored after its machine is lost, and reports which files are missing', async () => {
    await send(app, '/lost=4', 'PUT');
    await mark(app);
    await loseMachine(app);
    const said = await must(app, 'restore', '--from', `s3://${BUCKET}/shop`, '--key', 'key.txt', '--yes');
    assert.match(said, /volume uploads gets .* Files written after \S+ may be missing/);
    assert.deepEqual(await stateOf(app), RESTORED);
    await untilBackup(app);
  });
});

describe('an application with volumes and backups in a folder', () => {
  let app: AppFolder;
  before(async () => {
    app = await AppFolder.create(blogFile('to: ../backups'), { files: FILES });
    await start(app);
    await send(app, '/first=1', 'PUT');
    await must(app, 'backup', 'now');
  });
  after(() => app?.dispose());

  it('changes nothing if a chunk is damaged, and repairs it after a failed verification', async () => {
    const target = await mark(app);
    const chunks = filesBelow(join(app.path, '../backups/chunks'));
    const [smallest = ''] = chunks.toSorted((a, b) => readFileSync(a).length - readFileSync(b).length);
    writeFileSync(smallest, 'damaged');
    await order(app, 1);
    await send(app, '/first', 'DELETE');
    assertRefused(
      await app.run(['restore', '--to', target, '--yes']),
      1,
      /uploads could not be restored, and nothing was changed.*--skip-volumes/,
    );
    assert.deepEqual([await idsIn(app), readdirSync(volumeFolder(app.state, 'uploads'))], ['1', []]);
    await send(app, '/first=1', 'PUT');
    await must(app, 'backup', 'now');
    assertRefused(await app.run(['backup', 'verify']), 1, /chunks\/.* is (altered|truncated)/);
    await must(app, 'backup', 'now');
    await must(app, 'backup', 'verify');
    await send(app, '/second=2', 'PUT');
    await must(app, 'restore', '--to', target, '--skip-volumes', '--yes');
    assert.deepEqual([await idsIn(app), await send(app, '/')], ['', 'first=1,second=2']);
  });

  it('has a file within a scan of its write, and does not call a quiet volume incomplete after a loss', async () => {
    const pids = app.pids();
    const archived = async (): Promise<void> => {
      const now = Date.now();
      await until(
        'the volumes have been scanned',
        async () => ((await app.status()).backup?.lastSnapshot ?? 0) > now,
      );
    };
    await send(app, '/third=3', 'PUT');
    await archived();
    const quietAt = Date.now();
    await archived();
    await mark(app);
    assert.deepEqual(app.pids(), pids);
    await loseMachine(app);
    const said = await must(app, 'restore', '--from', '../backups', '--yes');
    const [, since = ''] = /volume uploads gets .* Files written after (\S+) may be missing/.exec(said) ?? [];
    assert.ok(Date.parse(since) > quietAt - 1_000, said);
    assert.equal(await send(app, '/'), 'first=1,second=2,third=3');
    await untilBackup(app);
  });

  it('fails its status while a volume cannot be backed up', async () => {
    const folder = volumeFolder(app.state, 'data', 2);
    writeFileSync(folder, 'not a folder');
    assertRefused(await app.run(['backup', 'now']), 1, /not every volume: data.2: ENOTDIR/);
    await untilBackup(app, 'failed');
    assertRefused(await app.run(['status']), 1, /files written since \S+ are not backed up: data.2/);
    rmSync(folder);
    await must(app, 'backup', 'now');
    await untilBackup(app);
  });
});
