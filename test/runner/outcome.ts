/** Parses the output of Node's spec reporter, and summarises a run. */
import type { KeptLog } from '@holdfast/testing/kept-logs';

/** What node counts at the end of a run, in its order. */
const COUNTED = ['tests', 'suites', 'pass', 'fail', 'cancelled', 'skipped', 'todo'] as const;
export type Counts = Readonly<Record<(typeof COUNTED)[number], number>>;

/** The result of one process with one or more test files. */
export interface Outcome {
  /** The file, or what the files have in common. */
  readonly name: string;
  readonly isGreen: boolean;
  /** All that was reported, and what the process wrote beside it. */
  readonly text: string;
  /** The tails of the logs of its tests' processes. */
  readonly logs: readonly KeptLog[];
  readonly seconds: number;
}

/** Parses the reporter's closing lines, such as `ℹ tests 3`. Returns undefined for a process that exited early. */
export function countsIn(text: string): Counts | undefined {
  const counts = COUNTED.map((name) => [name, lastNumber(text, name)] as const);
  if (counts.some(([, count]) => count === undefined)) return undefined;
  return Object.fromEntries(counts) as Counts;
}

function lastNumber(text: string, name: string): number | undefined {
  const last = [...text.matchAll(new RegExp(`^ℹ ${name} (\\d+)$`, 'gm'))].at(-1);
  return last === undefined ? undefined : Number(last[1]);
}

/** Returns the failures as Node lists them at the end, or the whole output if it did not get that far. */
export function failuresIn(text: string): string {
  const start = text.lastIndexOf('\n✖ failing tests:\n');
  return (start < 0 ? text : text.slice(start + '\n✖ failing tests:\n'.length)).trim();
}

/** A process that exited early counts as one failure, whatever it had reported until then. */
const ENDED_EARLY: Counts = { tests: 1, suites: 0, pass: 0, fail: 1, cancelled: 0, skipped: 0, todo: 0 };

/** How many of the files that took longest are named. */
const LONGEST = 10;

/** Returns the totals in Node's format, the slowest files, and finally the failures. */
export function summary(outcomes: readonly Outcome[], seconds: number): string {
  // A green job without counts had no tests, like the linter.
  const counts = outcomes.flatMap(({ text, isGreen }) => countsIn(text) ?? (isGreen ? [] : [ENDED_EARLY]));
  const sums = COUNTED.map((name) => `ℹ ${name} ${counts.reduce((sum, count) => sum + count[name], 0)}`);
  const failed = outcomes.filter(({ isGreen }) => !isGreen);
  return [
    ...named('The longest:', outcomes.length > 1 ? longest(outcomes) : []),
    ...named('Skipped:', outcomes.flatMap(skipped)),
    ...failed.flatMap(failure),
    '',
    ...sums,
    `ℹ duration_ms ${Math.round(seconds * 1000)}`,
    ...failed.map(({ name }) => `✖ ${name}`),
    '',
  ].join('\n');
}

function named(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', title, ...lines];
}

/** Turns an outcome with a skipped test into a failure. */
export function withoutSkips(outcome: Outcome): Outcome {
  const tests = skipped(outcome);
  if (!outcome.isGreen || tests.length === 0) return outcome;
  const text = `${outcome.text}\n✖ failing tests:\nNo test may be skipped here:\n${tests.join('\n')}`;
  return { ...outcome, isGreen: false, text };
}

/** Returns the skipped tests with their reasons. */
function skipped({ text }: Outcome): string[] {
  return [...text.matchAll(/^ *﹣ (.*)$/gm)].map(([, test = '']) => `  ${test}`);
}

function longest(outcomes: readonly Outcome[]): string[] {
  return outcomes
    .toSorted((one, other) => other.seconds - one.seconds)
    .slice(0, LONGEST)
    .map(({ name, seconds }) => `${seconds.toFixed(0).padStart(5)} s  ${name}`);
}

function failure({ name, text, logs }: Outcome): string[] {
  const failures = failuresIn(text);
  const ends = logs
    .filter(({ test }) => text.includes(`✖ ${test} (`))
    .flatMap(({ test, process, end }) => [`--- the end of what ${process} wrote in: ${test}`, end.trimEnd()]);
  return ['', `✖ ${name}`, failures, ...ends];
}
