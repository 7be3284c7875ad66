/**
 * Tests the commands without a controller and with two that start at once, and that processes which only look like ours
 * are never touched.
 */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { identify } from '@holdfast/base/processes';
import { AppFolder } from '@holdfast/machine/testing/app-folder';
import { eventually } from '@holdfast/router/testing/haproxy';
import { services } from '@holdfast/testing/services';

const file = `name: app
services:
  counter: { run: ${JSON.stringify(services.counter)} }
`;

test('without a controller, status lists what runs, commands that need one say so, and down stops everything', async () => {
  await using app = await AppFolder.create(file);
  await app.must('up', '--detach');
  await app.killController();
  const pids = app.pids();
  const status = await app.run(['status']);
  assert.equal(status.code, 2);
  assert.deepEqual(Object.keys(pids).toSorted(), ['counter-1', 'counter-2', 'router']);
  for (const [id, pid] of Object.entries(pids))
    assert.match(status.stderr, new RegExp(`${id} \\(pid ${pid}\\)`));
  assert.match(status.stderr, /holdfast up.*holdfast down/);
  for (const verb of [
    ['scale', 'counter=3'],
    ['restart', 'counter'],
    ['explain', 'alice'],
    ['migrate', 'run'],
  ]) {
    const { code, stderr } = await app.run(verb);
    assert.equal(code, 2, verb.join(' '));
    assert.match(stderr, /its controller is not running, but its processes are: .*counter-1/);
  }
  await app.must('down');
  await app.requireEnded();
});

test('up of a running application reports immediately that the controller died, instead of waiting', async () => {
  await using app = await AppFolder.create(file);
  await app.must('up', '--detach');
  await app.edit('services:', `services:\n  slow: { run: ${JSON.stringify(services.neverReady)} }`);
  await app.edit('router:', 'routes: { /: counter }\nrouter:');
  const up = app.start(['up', '--detach']);
  await eventually('the new service starts', () => 'slow-1' in app.pids());
  await app.killController();
  const { code, stderr } = await up.result;
  assert.equal(code, 1);
  assert.match(stderr, /the controller has exited.*holdfast up.*holdfast down/);
});

test('of two concurrent detached ups one becomes the controller, and both succeed', async () => {
  await using app = await AppFolder.create(file);
  const both = await Promise.all([
    app.run(['up', '--detach', '--json']),
    app.run(['up', '--detach', '--json']),
  ]);
  for (const { code, stdout, stderr } of both) {
    assert.equal(code, 0, stderr);
    assert.equal((JSON.parse(stdout) as { state: string }).state, 'ready');
  }
  await eventually(
    'one of them has ended',
    () => app.processes().filter(({ command }) => command.includes('controller')).length === 1,
  );
  assert.deepEqual(Object.keys(app.pids()).toSorted(), ['counter-1', 'counter-2', 'router']);
});

/** Holds a background controller before its first line, until the application's folder has the file `go`. */
const LATE_START = `import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
if (process.argv[2] === 'controller') while (!existsSync('go')) await setTimeout(20);`;

test('a detached up outlasts its own late controller, which would start the application again after down', async () => {
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(LATE_START)}` };
  await using app = await AppFolder.create(file, { env });
  const isWaiting = (): boolean => app.processes().some(({ command }) => command.includes('controller'));
  const detached = app.start(['up', '--detach']);
  await eventually('the background controller exists', isWaiting);
  const foreground = app.start(['up']);
  await eventually('the one in the foreground shows the address', () =>
    foreground.output().includes('http://'),
  );
  await app.must('status');
  await app.write('go', '');
  const { code, stderr } = await detached.result;
  assert.match(stderr, /The application was already running/);
  assert.deepEqual([code, isWaiting()], [0, false]);
  await app.must('down');
  assert.equal((await foreground.result).code, 0);
  await app.requireEnded();
});

test('a process that got the pid of a dead instance is never killed', async () => {
  await using app = await AppFolder.create(file);
  await using stranger = await startStranger();
  await app.must('up', '--detach');
  await app.killController();
  const { identity } = await replaceProcess(app, 'counter-1', stranger.pid);
  assert.notEqual(identify(stranger.pid)?.startTicks, identity.startTicks);
  await app.must('up', '--detach');
  assert.notEqual(app.pids()['counter-1'], stranger.pid, 'the dead instance was restarted');
  assert.ok(stranger.runs());
  await app.killController();
  await replaceProcess(app, 'counter-2', stranger.pid);
  await app.must('down');
  assert.ok(stranger.runs());
  await app.requireEnded();
});

test('a process whose start was not recorded is adopted by its tag, reported, and stopped', async () => {
  await using app = await AppFolder.create(file);
  await app.must('up', '--detach');
  await app.killController();
  const before = app.pids();
  await changeRecord(app, 'counter-1', { identity: undefined });
  assert.match((await app.run(['status'])).stderr, /counter-1/);
  await app.must('up', '--detach');
  assert.deepEqual(app.pids(), before);
  await app.killController();
  // This record looks like that of a process which was never started.
  process.kill(before['counter-2'] ?? assert.fail(), 'SIGKILL');
  await changeRecord(app, 'counter-2', { identity: undefined });
  await app.must('up', '--detach');
  assert.deepEqual(Object.keys(app.pids()).toSorted(), ['counter-1', 'counter-2', 'router']);
  await app.killController();
  await changeRecord(app, 'counter-1', { identity: undefined });
  await app.must('down');
  await app.requireEnded();
});

interface Identity {
  readonly pid: number;
  readonly startTicks: number;
}

async function changeRecord(app: AppFolder, id: string, change: object): Promise<{ identity: Identity }> {
  const path = join(app.state.processes, `${id}.json`);
  const record = { ...(JSON.parse(await readFile(path, 'utf8')) as { identity: Identity }), ...change };
  await writeFile(path, JSON.stringify(record));
  return record;
}

/** Ends an instance and lets its record name another process, as if the system had used its pid again. */
async function replaceProcess(app: AppFolder, id: string, by: number): Promise<{ identity: Identity }> {
  const pid = app.pids()[id] ?? 0;
  process.kill(pid, 'SIGKILL');
  await eventually(`${id} is gone`, () => app.pids()[id] === undefined);
  const { identity } = await changeRecord(app, id, {});
  return changeRecord(app, id, { identity: { ...identity, pid: by } });
}

interface Stranger extends AsyncDisposable {
  readonly pid: number;
  runs(): boolean;
}

/** A process of its own group that has nothing to do with any application. */
async function startStranger(): Promise<Stranger> {
  const child: ChildProcess = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)'], {
    detached: true,
    stdio: 'ignore',
  });
  await once(child, 'spawn');
  return {
    pid: child.pid ?? 0,
    runs: () =>
      child.exitCode === null && child.signalCode === null && identify(child.pid ?? 0) !== undefined,
    async [Symbol.asyncDispose]() {
      const ended = once(child, 'exit');
      if (child.kill('SIGKILL')) await ended;
    },
  };
}
