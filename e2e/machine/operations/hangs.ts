/** Freezes and kills Holdfast's own processes on a machine, and checks that each is noticed and replaced. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { identify, isAlive } from '@holdfast/base/processes';
import { PROCESSES, type ProcessOn } from '@holdfast/engine/status';
import { processNameOf, readRecords } from '@holdfast/machine/testing';
import { until } from '@holdfast/testing/until';
import { AppFolder, killNow } from '@holdfast/machine/testing/app-folder';
import { services } from '@holdfast/testing/services';
import type { WebhookReceiver } from '@holdfast/engine/testing/webhook-receiver';
import { query, succeeds, urlOf } from './database.ts';

export type MachineProcess = ProcessOn<'machine'>;

/** A timeout for a busy machine, in ms. */
export const WITHIN = 200_000;

export const MACHINE_PROCESSES = Object.entries(PROCESSES).flatMap(([name, about]) =>
  'only' in about && about.only !== 'machine' ? [] : [name as MachineProcess],
);

/** Returns an application with a heartbeat, and with these lines in its file. */
export function watchedApp({ urls }: WebhookReceiver, lines = ''): Promise<AppFolder> {
  const file = `name: app
services:
  web: { run: ${JSON.stringify(services.counter)}, instances: { min: 1 } }
${lines}
notify: { heartbeat: { from: HEARTBEAT } }
`;
  return AppFolder.create(file, { env: { HEARTBEAT: urls.heartbeat } });
}

function childrenOf(pid: number | undefined): number[] {
  const file = `/proc/${pid}/task/${pid}/children`;
  return existsSync(file) ? readFileSync(file, 'latin1').split(' ').filter(Boolean).map(Number) : [];
}

function childWith(parent: number | undefined, word: string): number | undefined {
  return childrenOf(parent).find((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(word));
}

/** Returns one pid for each kind of process that runs. Among several servers, that is a replica. */
export async function runningProcesses(app: AppFolder): Promise<Map<MachineProcess, number>> {
  const { members = [] } = (await app.status()).database;
  const primary = members.length > 1 ? members.find(({ role }) => role === 'primary')?.id : undefined;
  const found = new Map<MachineProcess, number | undefined>();
  for (const record of await readRecords(app.state.processes)) {
    if (record.service !== undefined || record.id === primary) continue;
    const name = processNameOf(record) ?? assert.fail(`${record.id} is not in the list of processes`);
    found.set(name, record.identity?.pid);
  }
  found.set('controller', app.controllerPid());
  found.set('watchdog', childWith(app.controllerPid(), 'holdfast-watchdog'));
  if (found.has('database-agent')) found.set('database', childWith(found.get('database-agent'), 'mariadbd'));
  return new Map([...found].flatMap(([name, pid]) => (pid === undefined ? [] : [[name, pid]])));
}

/** Waits until `status` passes, with every kind of process in `expected`, and requests and queries work. */
export async function untilWell(app: AppFolder, expected: Iterable<MachineProcess>): Promise<void> {
  const names = [...expected];
  await until('all is well', WITHIN, async () => {
    if ((await app.run(['status'])).code !== 0) return false;
    const { url, database, backup } = await app.status();
    const running = await runningProcesses(app);
    const isSettled =
      (database.members ?? []).every(({ state }) => state === 'ready') && backup?.state !== 'starting';
    if (!isSettled || !names.every((name) => running.has(name))) return false;
    return (
      (await fetch(url ?? '')).ok &&
      (database.topology === 'none' || succeeds(query(await urlOf(app), 'SELECT 1')))
    );
  });
}

/** @param pids the process, and any of its children */
export async function requireReplacedWhenFrozen(
  app: AppFolder,
  name: MachineProcess,
  pids: readonly number[],
): Promise<void> {
  const identities = pids.map((pid) => identify(pid) ?? assert.fail(`${name} does not run`));
  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  const words =
    name === 'controller'
      ? 'the controller could not be reached'
      : `${PROCESSES[name].title} does not respond`;
  await until(`status names ${name}`, WITHIN, async () => {
    const wasThere = identities.some(isAlive);
    const { code, stdout, stderr } = await app.run(['status']);
    const isNamed = code === 1 && (stdout + stderr).includes(words);
    // On a busy machine the replacement may come first, which the log then shows.
    return isNamed || (!wasThere && name !== 'controller' && logsOf(app).includes(words));
  });
  await until(`${name} is killed`, WITHIN, async () => !identities.some(isAlive));
}

function logsOf({ state }: AppFolder): string {
  return readFileSync(state.controllerLog, 'utf8');
}

/** Freezes and then kills each of these processes in turn. No instance may be restarted for it. */
export async function freezeAndKill(app: AppFolder, names: readonly MachineProcess[]): Promise<void> {
  await untilWell(app, names);
  const instance = app.pids()['web-1'];
  for (const name of names) {
    const pidOf = async (): Promise<number> => (await runningProcesses(app)).get(name) ?? assert.fail(name);
    const frozen = await pidOf();
    // The worker forwards the traffic.
    const workers = name === 'router' || name === 'service-proxy' ? childrenOf(frozen) : [];
    await requireReplacedWhenFrozen(app, name, workers.length > 0 ? workers : [frozen]);
    await untilWell(app, names);
    const killed = identify(await pidOf()) ?? assert.fail(name);
    killNow(killed.pid);
    await until(`${name} is gone`, WITHIN, async () => !isAlive(killed));
    // A controller that has exited is started by its systemd unit, or by the user.
    if (name === 'controller') await app.must('up', '--detach');
    await untilWell(app, names);
  }
  assert.equal(app.pids()['web-1'], instance);
}
