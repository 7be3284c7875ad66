/** Builds Holdfast's images for arm64 from the installed package, as `deploy` does, and runs their programs under qemu. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { version } from '@holdfast/base/processes';
import { buildCommand, resolveBuild } from '@holdfast/kubernetes/testing';
import {
  CACHE,
  HOME_FILES,
  installPackage,
  NODE,
  runProgram,
  succeeded,
} from '../../e2e/kubernetes/support/new-user.ts';
import { cachedProgram } from './programs.ts';
import { clusterFolder } from './run-script.ts';

const PROGRAMS = {
  holdfast: ['haproxy -v', '/bin/busybox true'],
  'holdfast-database': [
    'haproxy -v',
    'mariadbd --version',
    'mariadb-backup --version',
    'mariadb-binlog --version',
    'mariadb-dump --version',
    '/opt/holdfast-mariadb/11.8/bin/mariadbd --version',
    '/opt/holdfast-mariadb/10.11/bin/mariadbd --version',
  ],
};

/** Lets the kernel run arm64 programs until it is disposed, unless it already does. */
async function emulate(folder: string): Promise<AsyncDisposable> {
  const resources = new AsyncDisposableStack();
  const qemu = await cachedProgram('qemu');
  const binfmt = join(folder, 'binfmt');
  const run = async (...command: string[]) =>
    void succeeded(await runProgram(command, { cwd: folder, env: process.env }));
  await mkdir(binfmt);
  await run('mount', '-t', 'binfmt_misc', 'none', binfmt);
  resources.defer(() => run('umount', binfmt));
  if (existsSync(join(binfmt, 'qemu-aarch64'))) return resources;
  const rule = await readFile(join(qemu, 'usr/lib/binfmt.d/qemu-aarch64.conf'), 'utf8');
  await writeFile(join(binfmt, 'register'), rule.trim().replace(':/usr/', `:${qemu}/usr/`));
  resources.defer(() => writeFile(join(binfmt, 'qemu-aarch64'), '-1'));
  return resources;
}

test('the images build for arm64, and their programs start', async () => {
  await using resources = new AsyncDisposableStack();
  const cwd = await mkdtemp(join(tmpdir(), 'holdfast-arm64-'));
  resources.defer(() => rm(cwd, { recursive: true }));
  resources.use(await emulate(cwd));
  succeeded(await runProgram([join(clusterFolder, 'prepare'), 'arm64'], { cwd, env: process.env }));
  await mkdir(join(cwd, 'bin'));
  for (const name of ['package.json', 'bin/buildah'] as const)
    await writeFile(join(cwd, name), HOME_FILES[name], { mode: 0o755 });
  await installPackage(cwd);
  const env = { PATH: `${cwd}/bin:${process.env['PATH']}`, HOME: cwd, HOLDFAST_CLUSTER_CACHE: CACHE };
  const run = async (...command: string[]): Promise<string> =>
    succeeded(await runProgram(command, { cwd, env })).stdout.trim();
  for (const [target, programs] of Object.entries(PROGRAMS)) {
    const args = { BASE: 'localhost/holdfast-test/debian:13-arm64', NODE: `${NODE}-arm64` };
    const build = { context: '.', dockerfile: 'dist/image/Containerfile', target, args };
    const image = `localhost/${target}:arm64`;
    await run(
      ...buildCommand(
        'buildah',
        image,
        resolveBuild(build, join(cwd, 'node_modules/holdfast'), 'linux/arm64'),
      ),
    );
    const container = await run('buildah', 'from', '--pull-never', '--platform=linux/arm64', image);
    resources.defer(async () => {
      await run('buildah', 'rm', container);
    });
    const inside = (line: string): Promise<string> =>
      run('buildah', 'run', container, '--', 'sh', '-c', line);
    assert.equal(await inside('node -p process.arch'), 'arm64');
    assert.match(await inside('tini -- holdfast --version'), new RegExp(version()));
    for (const line of programs) await inside(line);
  }
});
