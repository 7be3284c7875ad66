/** Runs tests again with a PATH that finds other versions of the programs. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';

export interface TestRun {
  readonly cwd: string;
  /** Added to that of this process. */
  readonly env: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
}

/**
 * @param folders come first in PATH
 * @param args of `node --test`
 * @returns what the tests have written. @throws unless all of them pass, and at least one
 */
export async function passWith(
  folders: readonly string[],
  args: readonly string[],
  { cwd, env, signal }: TestRun,
): Promise<string> {
  // The runner's template of a data directory has the system tables of the default series.
  const { NODE_TEST_CONTEXT: _, HOLDFAST_TEST_DATA: _template, PATH = '', ...inherited } = process.env;
  const child = spawn(process.execPath, ['--test', '--test-concurrency=1', '--test-force-exit', ...args], {
    cwd,
    env: { ...inherited, ...env, PATH: [...folders, PATH].join(':') },
    stdio: ['ignore', 'pipe', 'inherit'],
    signal,
  });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  const [code] = (await once(child, 'close')) as [number | null];
  assert.equal(code, 0, output);
  assert.match(output, /pass [1-9]/);
  return output;
}
