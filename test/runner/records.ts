/** Remembers each test file's results and durations. The records are outside the repository, so clones share them. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { needOf } from './test-files.ts';

/** A file takes longer in the soak, if it has long tests. */
export type Mode = 'test' | 'soak';

export interface Result {
  readonly file: string;
  readonly mode: Mode;
  readonly isGreen: boolean;
  readonly seconds: number;
  /** In the gate: the digest of all that the file exercises. */
  readonly key?: string;
  readonly seed?: number;
  /** The path of a failed run's output. */
  readonly output?: string;
}

type Durations = Record<Mode, Record<string, number>>;

/** The durations that a new clone starts from, in seconds. */
const DURATIONS = join(import.meta.dirname, 'durations.json');

export function recordsFile(env: NodeJS.ProcessEnv = process.env): string {
  return join(env['XDG_STATE_HOME'] ?? join(homedir(), '.local', 'state'), 'holdfast', 'results.jsonl');
}

export function record(file: string, result: Result): void {
  mkdirSync(dirname(file), { recursive: true });
  // The leading line break ends a line that an interrupted write has left.
  appendFileSync(file, `\n${JSON.stringify(result)}`);
}

export function resultsIn(file: string): Result[] {
  return textOf(file)
    .split('\n')
    .filter((line) => line.endsWith('}'))
    .map((line) => JSON.parse(line) as Result);
}

/** The last green run counts, and else the repository's figure. */
function durations(results: readonly Result[]): Durations {
  const known = JSON.parse(textOf(DURATIONS)) as Durations;
  for (const { file, mode, isGreen, seconds } of results) if (isGreen) known[mode][file] = Math.ceil(seconds);
  return known;
}

/** Returns the expected seconds of each file. One that was never measured counts as long, so that it does not start last. */
export function estimator(results: readonly Result[], mode: Mode): (file: string) => number {
  const known = durations(results)[mode];
  return (file) => known[file] ?? { packages: 1, programs: 90, helm: 30, cluster: 240 }[needOf(file)];
}

/** @param files those that exist */
export function saveDurations(results: readonly Result[], files: readonly string[]): void {
  const saved = Object.entries(durations(results)).map(([mode, known]) => [
    mode,
    Object.fromEntries(files.flatMap((file) => (known[file] === undefined ? [] : [[file, known[file]]]))),
  ]);
  writeFileSync(DURATIONS, `${JSON.stringify(Object.fromEntries(saved), undefined, 2)}\n`);
}

export function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
