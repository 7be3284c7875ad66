/** Verbs as processes, with nothing but the environment that a test gives them. */
import { spawn } from 'node:child_process';
import { tmpdir } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { program } from '../support/programs.ts';

export interface Verb extends AsyncDisposable {
  readonly pid: number;
  /** What it has written so far, to either output. */
  output(): string;
  kill(signal: NodeJS.Signals): void;
  /** Resolves when it and all that write to its output have ended; the code is null for a signal. */
  readonly ended: Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }>;
}

const { PATH = '', TMPDIR = tmpdir(), NODE_COMPILE_CACHE = '' } = process.env;

/** From its sources, so that a module that is loaded before can change it. */
const sources = fileURLToPath(new URL('../../bin/holdfast.js', import.meta.url));

interface StartedHow {
  /** A module that is loaded first. */
  readonly variant?: string | undefined;
  /** A command that becomes it, in another network. */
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
  let [stdout, stderr, both] = ['', '', ''];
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

/** How long a server may take to start, recover or end on a busy machine, in ms. */
const conditionTimeoutMs = 120_000;

/** Waits for a condition; `what` is said when it does not come true. */
export async function until(what: () => string, isSo: () => Promise<boolean> | boolean): Promise<void> {
  const giveUp = AbortSignal.timeout(conditionTimeoutMs);
  while (!(await isSo())) {
    if (giveUp.aborted) throw new Error(`not so in ${conditionTimeoutMs} ms: ${what()}`);
    await delay(20);
  }
}
