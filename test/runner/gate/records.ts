/** Remembers which parts have passed on which source. The records are outside the repository, so clones share them. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

export interface Run {
  readonly part: string;
  /** Git's hash of the tree, with uncommitted changes and new files. */
  readonly source: string;
  readonly commit: string;
  readonly seed: number;
  readonly seconds: number;
  readonly hasPassed: boolean;
  readonly at: string;
  /** Only an interrupted part has these: the files that need not run when it continues. */
  readonly passed?: readonly string[];
  /** Every file that has failed with this seed, even if the part has passed since. */
  readonly failed?: readonly string[];
}

/** The test runner appends a `FileResult` to the file that this variable names, as each test file ends. */
export const RESULTS_VARIABLE = 'HOLDFAST_TEST_RESULTS';

export interface FileResult {
  readonly name: string;
  readonly isGreen: boolean;
}

/** Returns the files that have yet to pass. If there is none, the part starts again, to get its verdict. */
export function dueFiles(
  files: readonly string[],
  before: Pick<Run, 'passed'> | undefined,
): readonly string[] {
  const due = files.filter((file) => before?.passed?.includes(file) !== true);
  return due.length > 0 ? due : files;
}

export interface Attempt {
  readonly end: 'passed' | 'failed' | 'interrupted';
  readonly results: readonly FileResult[];
  readonly seconds: number;
}

/** Adds an attempt to the earlier ones. After a failure the whole part must run again, so no file counts as passed. */
export function withAttempt(
  before: Partial<Run> | undefined,
  { end, results, seconds }: Attempt,
): Pick<Run, 'hasPassed' | 'passed' | 'failed' | 'seconds'> {
  const { passed, failed = [], seconds: earlier = 0 } = before ?? {};
  const names = (isGreen: boolean): string[] =>
    results.filter((result) => result.isGreen === isGreen).map(({ name }) => name);
  const mayContinue = end === 'interrupted' && names(false).length === 0;
  return {
    hasPassed: end === 'passed',
    ...(mayContinue && { passed: [...(passed ?? []), ...names(true)] }),
    failed: [...new Set([...failed, ...names(false)])],
    seconds: (passed === undefined ? 0 : earlier) + seconds,
  };
}

export function recordsFile(env: NodeJS.ProcessEnv): string {
  return join(env['XDG_STATE_HOME'] ?? join(homedir(), '.local', 'state'), 'holdfast', 'gate.jsonl');
}

export function record(file: string, run: Run | FileResult): void {
  mkdirSync(dirname(file), { recursive: true });
  // The leading line break ends a line that an interrupted write has left.
  appendFileSync(file, `\n${JSON.stringify(run)}`);
}

/** Returns the latest run of each part on this source. */
export function latestRuns(file: string, source: string): Map<string, Run> {
  const runs = recordsIn<Run>(file).filter((run) => run.source === source);
  return new Map(runs.map((run) => [run.part, run]));
}

export function recordsIn<One extends Run | FileResult>(file: string): One[] {
  return textOf(file)
    .split('\n')
    .filter((line) => line.endsWith('}'))
    .map((line) => JSON.parse(line) as One);
}

export function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}

export function git(root: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): string {
  const options = { encoding: 'utf8', env: { ...process.env, ...env }, stdio: 'pipe' } as const;
  return execFileSync('git', ['-C', root, ...args], options).trim();
}

/** It uses an index of its own, so that the developer's staged changes stay as they are. */
export function sourceOf(root: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'gate-'));
  const env = { GIT_INDEX_FILE: join(folder, 'index') };
  try {
    git(root, ['read-tree', 'HEAD'], env);
    git(root, ['add', '--all'], env);
    return git(root, ['write-tree'], env);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
