/** Runs Holdfast commands as processes, with only the environment that a test gives them. */
import { spawn } from 'node:child_process';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { Looks } from './looks.ts';
import { program } from './programs.ts';

export interface Verb extends AsyncDisposable {
  readonly pid: number;
  /** Returns its stdout and stderr so far. */
  output(): string;
  kill(signal: NodeJS.Signals): void;
  /** Resolves when it and every process that shares its output have exited. The code is null after a signal. */
  readonly ended: Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }>;
}

const { PATH = '', TMPDIR = tmpdir(), NODE_COMPILE_CACHE = '' } = process.env;

/** A preloaded module can patch only the sources. `bin/holdfast.js` would run the bundle, which has its own copy of them. */
const sources = fileURLToPath(new URL('../../cli/src/program.ts', import.meta.url));

interface StartedHow {
  /** A module that is loaded first. */
  readonly variant?: string | undefined;
  /** A command prefix that runs it in another network namespace. */
  readonly enter?: readonly string[] | undefined;
}

/** Starts `holdfast ARGS`, which has no HOME. Disposing kills it if it still runs. */
export function startVerb(
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  { variant, enter = [] }: StartedHow = {},
): Verb {
  const started = variant === undefined ? [program] : ['--import', variant, sources];
  const [command = '', ...rest] = [...enter, process.execPath, ...started, ...args];
  const child = spawn(command, rest, {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { PATH, TMPDIR, NODE_COMPILE_CACHE, ...env },
  });
  const { pid } = child;
  if (pid === undefined) throw new Error(`${process.execPath} could not be started`);
  let stdout = '';
  let stderr = '';
  let both = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
    both += text;
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
    both += text;
  });
  const ended = new Promise<{ code: number | null; stdout: string; stderr: string }>((resolve) => {
    child.once('close', (code) => {
      resolve({ code, stdout, stderr });
    });
  });
  return {
    pid,
    ended,
    output: () => both,
    kill: (signal) => void child.kill(signal),
    [Symbol.asyncDispose]: async () => {
      child.kill('SIGKILL');
      await ended;
    },
  };
}

/** How long a server may take to start, recover or stop on a busy machine, in ms. */
const conditionTimeoutMs = 120_000;

/** Waits for a condition. `what` describes it in the timeout error. */
export async function until(
  what: string | (() => string),
  isSo: () => Promise<boolean> | boolean,
): Promise<void> {
  const giveUp = AbortSignal.timeout(conditionTimeoutMs);
  const looks = new Looks(20);
  while (!(await isSo())) {
    if (giveUp.aborted)
      throw new Error(`not so in ${conditionTimeoutMs} ms: ${typeof what === 'string' ? what : what()}`);
    await looks.next();
  }
}

/** Waits for work that has no time limit of its own, so that a hang fails with a description instead of stalling the file. */
export async function inTime<Result>(
  what: () => Promise<string> | string,
  work: Promise<Result>,
): Promise<Result> {
  const { promise: late, reject } = Promise.withResolvers<never>();
  const giveUp = async (): Promise<void> =>
    reject(new Error(`not so in ${conditionTimeoutMs} ms: ${await what()}`));
  const timer = setTimeout(() => void giveUp(), conditionTimeoutMs);
  return Promise.race([work, late]).finally(() => clearTimeout(timer));
}
