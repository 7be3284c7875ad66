/** A real systemd, in a container that has this machine's /usr and network, and nothing of its /etc. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { eventually } from '@holdfast/router/testing/haproxy';
import { keepLog } from '@holdfast/testing/kept-logs';
import { cachedProgram } from '../../../test/cluster/programs.ts';
import { repository } from '../../../test/cluster/run-script.ts';
import { runProgram, type Result } from '../../kubernetes/support/new-user.ts';

export interface Container extends AsyncDisposable {
  /** Runs a program as root. */
  run(command: readonly string[], variables?: NodeJS.ProcessEnv): Promise<Result>;
}

/** systemd creates its cgroups below those in which it starts. */
async function ownCgroups(name: string): Promise<string[]> {
  const mounts = (await readFile('/proc/mounts', 'utf8')).matchAll(
    /^\S+ (\S+) (?:cgroup2|cgroup \S*name=systemd)/gm,
  );
  return [...mounts].map(([, folder = '']) => join(folder, name));
}

/**
 * Disposing shuts it down in order. Its /etc and /home are in the folder, so they outlast that.
 * @param folder a temporary one, which the container has under the same name
 */
export async function boot(folder: string): Promise<Container> {
  const packages = await cachedProgram('nspawn');
  const kept = ['etc', 'home'];
  for (const name of ['etc/systemd/system', 'home']) await mkdir(join(folder, name), { recursive: true });
  const binds = [
    `--bind=${folder}`,
    `--bind-ro=${repository}`,
    ...kept.map((name) => `--bind=${join(folder, name)}:/${name}`),
  ];
  const flags = [
    '--directory=/',
    '--volatile=yes',
    '--register=no',
    '--keep-unit',
    '--console=pipe',
    '--machine=shop',
    ...binds,
  ];
  const init = [
    '--boot',
    '--',
    'systemd.unit=multi-user.target',
    'systemd.condition-first-boot=false',
    'systemd.mask=getty.target',
  ];
  const env = {
    PATH: process.env['PATH'],
    LD_LIBRARY_PATH: join(packages, 'usr/lib/x86_64-linux-gnu/systemd'),
  };
  const cgroups = await ownCgroups(basename(folder));
  const enter = cgroups.map((cgroup) => `mkdir ${cgroup}; echo $$ > ${cgroup}/cgroup.procs;`).join(' ');
  const nspawn = [join(packages, 'usr/bin/systemd-nspawn'), ...flags, ...init];
  const container = spawn('sh', ['-ec', `${enter} exec "$@"`, 'sh', ...nspawn], { env });
  const ended = once(container, 'close');
  let log = '';
  for (const stream of [container.stdout, container.stderr])
    stream.on('data', (part: Buffer) => (log += String(part)));
  const run = async (command: readonly string[], variables: NodeJS.ProcessEnv = {}): Promise<Result> => {
    assert.equal(container.exitCode, null, log);
    const pid = (await readFile(`/proc/${container.pid}/task/${container.pid}/children`, 'utf8')).trim();
    const PATH = `${dirname(process.execPath)}:/usr/sbin:/usr/bin`;
    const options = { cwd: '/', env: { PATH, HOME: '/root', ...variables } };
    return runProgram(['nsenter', '--all', `--target=${pid}`, ...command], options);
  };
  await eventually('systemd has booted', async () =>
    /running|degraded/.test((await run(['systemctl', 'is-system-running'])).stdout),
  );
  return {
    run,
    async [Symbol.asyncDispose]() {
      container.kill('SIGTERM');
      await ended;
      keepLog('systemd', log);
      execFileSync('find', [...cgroups, '-depth', '-type', 'd', '-delete']);
    },
  };
}
