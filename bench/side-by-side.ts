/**
 * The baseline for `up`: a script that starts the same processes all at once, with the same arguments and environments.
 * It checks no migrations, waits for no dependency and publishes no owner table.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readlinkSync } from 'node:fs';
import { eventually } from './condition.ts';
import type { Example } from './example.ts';
import { commandLine } from './process-cost.ts';

interface Command {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
}

export interface Script {
  readonly commands: readonly Command[];
  /** Everything is up when each of these responds with 2xx. */
  readonly urls: readonly string[];
}

/** Copies the commands from the running example. */
export async function scriptOf(example: Example): Promise<Script> {
  const { services, database, router, ledger } = await example.status();
  const instances = services.flatMap((service) => service.instances);
  return {
    commands: [database, router, ledger, ...instances].map((part) => commandOf(part?.pid ?? 0)),
    urls: [
      ...instances.map(({ address }) => `http://${address}/ready`),
      `http://${ledger?.address}/state`,
      `${example.url}/.holdfast/ready`,
    ],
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
export async function timeScript({ commands, urls }: Script): Promise<number> {
  const start = performance.now();
  const children = commands.map(({ args: [program = '', ...args], ...setting }) =>
    spawn(program, args, { ...setting, stdio: 'ignore', detached: true }),
  );
  try {
    for (const url of urls) await eventually(`${url} responds`, () => responds(url));
    return (performance.now() - start) / 1000;
  } finally {
    // The database shuts down cleanly and last, so that the next start has nothing to recover.
    const [database, ...others] = children;
    await Promise.all(others.map((child) => stop(child, 'SIGKILL')));
    if (database !== undefined) await stop(database, 'SIGTERM');
  }
}

async function responds(url: string): Promise<true | undefined> {
  const response = await fetch(url).catch(() => undefined);
  await response?.arrayBuffer();
  return response?.ok === true ? true : undefined;
}

async function stop(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null) return;
  process.kill(-child.pid, signal);
  await once(child, 'exit');
}
