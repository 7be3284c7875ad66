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
}

export function recordsFile(env: NodeJS.ProcessEnv): string {
  return join(env['XDG_STATE_HOME'] ?? join(homedir(), '.local', 'state'), 'holdfast', 'gate.jsonl');
}

export function record(file: string, run: Run): void {
  mkdirSync(dirname(file), { recursive: true });
  // The leading line break ends a line that an interrupted write has left.
  appendFileSync(file, `\n${JSON.stringify(run)}`);
}

/** Returns the latest run of each part on this source. */
export function latestRuns(file: string, source: string): Map<string, Run> {
  const lines = textOf(file)
    .split('\n')
    .filter((line) => line.endsWith('}'));
  const runs = lines.map((line) => JSON.parse(line) as Run).filter((run) => run.source === source);
  return new Map(runs.map((run) => [run.part, run]));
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
