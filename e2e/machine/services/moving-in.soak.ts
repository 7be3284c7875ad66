/** What an existing application brings along: a gRPC service, and files for its volumes. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { chmod, chown, readdir, stat, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { END_MARKER, IMPORT_SCRIPT, importVolume, PLATFORMS } from '@holdfast/cli/testing';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { channel, ECHO_COMMAND, echoCall } from '@holdfast/testing/http2-service';
import { until } from '@holdfast/testing/until';
import { checkTransfers } from '../support/volume-transfers.ts';

let app: AppFolder;

before(async () => {
  const api = {
    run: ECHO_COMMAND,
    protocol: 'h2c',
    instances: { min: 1 },
    stateful: { key: { header: 'x-user' }, warmup: '0s' },
  };
  const volumes = { uploads: { path: '/uploads' }, own: { path: '/own', perInstance: true } };
  const worker = { run: 'sleep 3600', port: 'none', instances: { min: 1 }, volumes };
  app = await AppFolder.create(
    stringify({ name: 'shop', services: { api, worker }, routes: { '/': 'api' } }),
  );
  await app.must('up', '--detach');
});
after(() => app.dispose());

test('a gRPC stream outlasts scaling and a reload, and each call on a connection goes to its user’s instance', async () => {
  const url = `http://127.0.0.1:${await app.routerPort()}`;
  using session = channel(url);
  await echoCall(session, 'ann', () => app.must('scale', 'api=2'));
  const users = Array.from({ length: 30 }, (_, at) => `user-${at}`);
  const owners = await Promise.all(users.map((user) => echoCall(session, user)));
  assert.equal(new Set(owners).size, 2);
  await app.edit('port: 0', 'port: 0, accessLog: true');
  await echoCall(session, 'ann', () => app.must('up', '--detach'));
  using next = channel(url);
  assert.deepEqual(await Promise.all(users.map((user) => echoCall(next, user))), owners);
});

test('files move into a volume and out again unchanged', () =>
  checkTransfers(app, (...args) => app.run(args)));

test('a volume stays as it is if an import fails, is interrupted or leads out of it', async () => {
  const uploads = join(app.state.volumes, 'uploads');
  await symlink('../own.1', join(uploads, 'outside'));
  const names = await readdir(uploads);
  const interrupt = new AbortController();
  const target = {
    cwd: app.path,
    env: process.env,
    interrupted: interrupt.signal,
    hurried: interrupt.signal,
    platforms: PLATFORMS,
    notify: () => undefined,
  };
  const transfer = { volume: 'uploads', folder: 'other', replace: true, onBytes: () => undefined };
  await assert.rejects(importVolume(target, { ...transfer, path: 'a/../../own.1' }), /inside the volume/);
  await assert.rejects(importVolume(target, { ...transfer, path: 'outside' }), /leads out of the volume/);

  // Root can read every file, so this tar is given one that is missing.
  await app.write('bin/tar', '#!/bin/sh\n[ "$1" != -cf ] || set -- "$@" missing\nexec /bin/tar "$@"\n');
  await chmod(join(app.path, 'bin/tar'), 0o755);
  const env = { PATH: `${app.path}/bin:${process.env['PATH']}` };
  await assert.rejects(importVolume({ ...target, env }, transfer), /nothing was copied: .*missing/);

  let sent = 0;
  const onBytes = (bytes: number): void => {
    if ((sent += bytes) > 2e6) interrupt.abort();
  };
  await assert.rejects(importVolume(target, { ...transfer, folder: 'files/a b', onBytes }), {
    name: 'OperationError',
  });
  assert.deepEqual(await readdir(uploads), names);
});

test('root gives the files to the owner of the folder that they go to', async () => {
  const uploads = join(app.state.volumes, 'uploads');
  await chown(uploads, 33, 33);
  await app.must('volume', 'import', 'uploads', 'other', '--path', 'content/images');
  for (const path of ['content', 'content/images/new'])
    assert.equal((await stat(join(uploads, path))).uid, 33);
});

test('a second import cancels one that is still unpacking, and only its own files arrive', async () => {
  const uploads = join(app.state.volumes, 'uploads');
  const names = ['early', 'late', END_MARKER];
  for (const name of names) await app.write(`slow/${name}`, 'x'.repeat(50_000));
  const archive = execFileSync('tar', ['-cf', '-', '-C', join(app.path, 'slow'), ...names]);
  const first = promisify(execFile)('sh', ['-c', IMPORT_SCRIPT, 'holdfast', uploads, '.', 'true']);
  first.child.stdin?.write(archive.subarray(0, 40_000));
  await until('it unpacks', 60_000, async () => globSync('.*/new/early', { cwd: uploads }).length > 0);
  await app.must('volume', 'import', 'uploads', 'other', '--replace');
  first.child.stdin?.end(archive.subarray(40_000));
  await assert.rejects(first, { stderr: /^another import into this volume has cancelled this one/ });
  assert.deepEqual(await readdir(uploads), await readdir(join(app.path, 'other')));
});
