/**
 * The baseline for `up`: a script that starts the same processes all at once, with the same arguments and environments.
 * It checks no migrations, waits for no dependency and publishes no owner table.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readlinkSync } from 'node:fs';
import { pollUntil } from '@holdfast/base';
import { requireProgram } from '@holdfast/base/processes';
import type { Example } from './example.ts';
import { belongsTo, commandLine, findProcesses } from './process-cost.ts';

interface Command {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
}

export interface Script {
  readonly commands: readonly Command[];
  /** Everything is up when each of these responds with 2xx. */
  readonly urls: readonly string[];
  /** The router only has to respond, because its health checks would make the script slower than it need be. */
  readonly router: string;
}

/** Copies the commands from the running example. */
export async function scriptOf(example: Example): Promise<Script> {
  const { services, database, router, ledger } = await example.status();
  const instances = services.flatMap((service) => service.instances);
  const sqlProxies = findProcesses('sql-proxy').filter((pid) => belongsTo(pid, example.folder));
  return {
    commands: [
      ...[database, ledger, ...instances].map((part) => commandOf(part?.pid ?? 0)),
      ...sqlProxies.map(commandOf),
      // HAProxy's master has replaced its own arguments and environment.
      {
        args: [requireProgram('haproxy', process.env['PATH'] ?? ''), '-f', 'haproxy.cfg'],
        env: {},
        cwd: commandOf(router.pid ?? 0).cwd,
      },
    ],
    urls: [...instances.map(({ address }) => `http://${address}/ready`), `http://${ledger?.address}/state`],
    router: example.url,
  };
}

function commandOf(pid: number): Command {
  const variables = readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0').slice(0, -1);
  return {
    args: commandLine(pid).slice(0, -1),
    env: Object.fromEntries(variables.map((entry) => entry.split(/=(.*)/s) as [string, string])),
    cwd: readlinkSync(`/proc/${pid}/cwd`),
  };
}

/** Runs the script while the example is down. Returns the seconds until everything responded. */
export async function timeScript({ commands, urls, router }: Script): Promise<number> {
  const start = performance.now();
  const children = commands.map(({ args: [program = '', ...args], ...setting }) =>
    spawn(program, args, { ...setting, stdio: 'ignore', detached: true }),
  );
  try {
    for (const url of urls) await until(url, ({ ok }) => ok);
    await until(router, () => true);
    return (performance.now() - start) / 1000;
  } finally {
    // The database shuts down cleanly and last, so that the next start has nothing to recover.
    const [database, ...others] = children;
    await Promise.all(others.map((child) => stop(child, 'SIGKILL')));
    if (database !== undefined) await stop(database, 'SIGTERM');
  }
}

/** Faster polling would take CPU time from the processes that are starting. */
async function until(url: string, isUp: (response: Response) => boolean): Promise<void> {
  const ask = async (): Promise<boolean> => {
    const response = await fetch(url).catch(() => undefined);
    await response?.arrayBuffer();
    return response !== undefined && isUp(response);
  };
  if (!(await pollUntil(ask, { interval: 25, timeout: 20_000 }))) throw new Error(`${url} does not respond`);
}

async function stop(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null) return;
  process.kill(-child.pid, signal);
  await once(child, 'exit');
}
