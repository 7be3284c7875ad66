/** Runs one test process to completion, and returns its outcome. */
import { spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LOGS_VARIABLE, type KeptLog } from '@holdfast/testing/kept-logs';
import { countsIn, type Outcome } from './outcome.ts';

export interface Job {
  readonly name: string;
  /** The program and its arguments; `folder` is there for it alone, and empty. */
  readonly command: (folder: string) => readonly string[];
  /** Whether its output ends with the counts of Node's reporter. */
  readonly hasTests: boolean;
  /** It takes many minutes, so the runner says where its output can be followed. */
  readonly isLong?: boolean;
}

/** This is far more than any file takes on a busy machine, in ms. The soak may be given far larger counts. */
const TIMEOUT = { test: 1_200_000, soak: 8 * 3_600_000 };

/** Rejects when the signal aborts; the process has ended then. */
export async function runJob(job: Job, env: NodeJS.ProcessEnv, signal: AbortSignal): Promise<Outcome> {
  const folder = await mkdtemp(join(tmpdir(), 'hf-'));
  const own = join(folder, 'own');
  const logs = join(folder, 'logs');
  const output = join(folder, 'output');
  const started = performance.now();
  try {
    // Some tests run as another user.
    await Promise.all([chmod(folder, 0o755), mkdir(own)]);
    const [program = '', ...args] = job.command(own);
    const all = { ...env, [LOGS_VARIABLE]: logs };
    if (job.isLong === true) process.stdout.write(`▶ ${job.name} (tail -f ${output})\n`);
    const code = await exitCode({ program, args, output, env: all, signal });
    signal.throwIfAborted();
    const text = await readFile(output, 'utf8');
    const isWhole = !job.hasTests || countsIn(text) !== undefined;
    return {
      name: job.name,
      isGreen: code === 0 && isWhole,
      text: isWhole ? text : `${text}\nended with ${code ?? 'a signal'} before its tests had`,
      logs: await keptLogs(logs),
      seconds: (performance.now() - started) / 1000,
    };
  } finally {
    await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

interface Start {
  readonly program: string;
  readonly args: readonly string[];
  /** Both streams go to a file, because a process that outlives the job could keep a pipe open. */
  readonly output: string;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

async function exitCode({ program, args, output, env, signal }: Start): Promise<number | null> {
  const file = openSync(output, 'w');
  const end = AbortSignal.any([
    signal,
    AbortSignal.timeout(TIMEOUT['HOLDFAST_SOAK' in env ? 'soak' : 'test']),
  ]);
  try {
    const child = spawn(program, args, { env, stdio: ['ignore', file, file] });
    // `unshare` does not forward SIGTERM, but killing it also kills its children.
    const kill = (): void => void child.kill(program.endsWith('sandbox') ? 'SIGKILL' : 'SIGTERM');
    end.addEventListener('abort', kill, { once: true });
    const ended = Promise.withResolvers<number | null>();
    child.once('error', ended.reject).once('exit', ended.resolve);
    return await ended.promise.finally(() => end.removeEventListener('abort', kill));
  } finally {
    closeSync(file);
  }
}

async function keptLogs(file: string): Promise<readonly KeptLog[]> {
  const text = await readFile(file, 'utf8').catch(() => '');
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as KeptLog);
}
