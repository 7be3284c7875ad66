/** The unit of `install-service` under a real systemd, in a container that has this machine's /usr and nothing of its /etc. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';
import { cachedProgram } from '../../../test/cluster/programs.ts';
import { repository } from '../../../test/cluster/run-script.ts';
import { runProgram, succeeded } from '../../kubernetes/support/new-user.ts';
import { callAll } from '@holdfast/machine/testing/running-app';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { keepLog } from '@holdfast/testing/kept-logs';
import { program } from '@holdfast/testing/programs';
import { services } from '@holdfast/testing/services';

const FILE = `name: shop
services:
  counter: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 }, env: { GREETING: { from: SHOP_SECRET } } }
database: { topology: single, memory: 32Mi }
`;

interface Booted extends AsyncDisposable {
  /** Runs a line that must succeed in the application's folder, and returns its output. */
  shell(line: string): Promise<string>;
}

/** systemd creates its cgroups below those in which it starts. */
async function ownCgroups(name: string): Promise<string[]> {
  const mounts = (await readFile('/proc/mounts', 'utf8')).matchAll(
    /^\S+ (\S+) (?:cgroup2|cgroup \S*name=systemd)/gm,
  );
  return [...mounts].map(([, folder = '']) => join(folder, name));
}

/** Disposing shuts it down in order. The units that are enabled outlast that. */
async function boot(app: AppFolder): Promise<Booted> {
  const packages = await cachedProgram('nspawn');
  const units = join(app.path, '../units');
  await mkdir(units, { recursive: true });
  const binds = [
    `--bind=${dirname(app.path)}`,
    `--bind-ro=${repository}`,
    `--bind=${units}:/etc/systemd/system`,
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
  const cgroups = await ownCgroups(basename(dirname(app.path)));
  const enter = cgroups.map((cgroup) => `mkdir ${cgroup}; echo $$ > ${cgroup}/cgroup.procs;`).join(' ');
  const nspawn = [join(packages, 'usr/bin/systemd-nspawn'), ...flags, ...init];
  const container = spawn('sh', ['-ec', `${enter} exec "$@"`, 'sh', ...nspawn], { env });
  const ended = once(container, 'close');
  let log = '';
  for (const stream of [container.stdout, container.stderr])
    stream.on('data', (part: Buffer) => (log += String(part)));
  const run = async (line: string) => {
    assert.equal(container.exitCode, null, log);
    const pid = (await readFile(`/proc/${container.pid}/task/${container.pid}/children`, 'utf8')).trim();
    const script = `cd "$2"; holdfast() { "$0" "$PROGRAM" "$@"; }; PROGRAM=$1; ${line}`;
    const command = [
      'nsenter',
      '--all',
      `--target=${pid}`,
      'bash',
      '-ec',
      script,
      process.execPath,
      program,
      app.path,
    ];
    const PATH = `${dirname(process.execPath)}:/usr/sbin:/usr/bin`;
    return runProgram(command, { cwd: '/', env: { PATH, HOME: '/root', SHOP_SECRET: 'saved' } });
  };
  await eventually('systemd has booted', async () =>
    /running|degraded/.test((await run('systemctl is-system-running')).stdout),
  );
  return {
    shell: async (line) => succeeded(await run(line)).stdout,
    async [Symbol.asyncDispose]() {
      container.kill('SIGTERM');
      await ended;
      keepLog('systemd', log);
      execFileSync('find', [...cgroups, '-depth', '-type', 'd', '-delete']);
    },
  };
}

test('the unit starts the application at boot, replaces a killed controller, and stops the database in order', async () => {
  await using app = await AppFolder.create(FILE);
  const untilReady = (machine: Booted): Promise<void> =>
    eventually('it is ready', () =>
      machine.shell('holdfast status').then(
        () => true,
        () => false,
      ),
    );
  const visit = async (): Promise<unknown> => (await callAll(await app.routerPort(), ['ann'])).get('ann');
  {
    await using machine = await boot(app);
    const said = await machine.shell('holdfast install-service');
    await machine.shell([...said.matchAll(/systemctl .*/g)].map(([line]) => line).join('\n'));
    await untilReady(machine);
    await machine.shell("holdfast database shell -e 'CREATE TABLE kept (id INT PRIMARY KEY)'");
    const pids = app.pids();
    await machine.shell('systemctl kill --kill-whom=main --signal=KILL holdfast-shop');
    await eventually(
      'systemd has restarted it',
      async () => (await machine.shell('systemctl show --value -p NRestarts holdfast-shop')).trim() === '1',
    );
    await untilReady(machine);
    assert.deepEqual(app.pids(), pids);
  }
  await using machine = await boot(app);
  await untilReady(machine);
  assert.partialDeepStrictEqual(await visit(), { greeting: 'saved' });
  assert.match(await machine.shell("holdfast database shell -e 'SHOW TABLES'"), /kept/);
  const log = await machine.shell('holdfast logs database --lines 1000');
  assert.match(log, /Shutdown complete/);
  assert.doesNotMatch(log, /crash recovery/i);
  await machine.shell('holdfast down');
  await eventually(
    'the unit has stopped',
    async () =>
      (await machine.shell('systemctl show --value -p ActiveState holdfast-shop')).trim() === 'inactive',
  );
});
