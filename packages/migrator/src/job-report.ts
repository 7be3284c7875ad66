/**
 * The report that a migration Job leaves for the controller: file counts and the names of contract files, or why it has failed, as one JSON
 * object in the container's termination message. Pure.
 */
import { parseJson, valueAt } from '@holdfast/base';
import type { MigrationReport } from './run/run.ts';

export interface JobReport {
  /** The files that wait until no instance of an older version is left. */
  readonly later: readonly string[];
  /** How many files are applied and pending. Older releases do not report these. */
  readonly applied?: number;
  readonly pending?: number;
}

/** Kubernetes keeps 4,096 bytes of a termination message, and a file name has up to 255. */
const MOST_NAMES = 6;

/** Formats the result of `runMigrations` as a termination message. */
export function reportText({ later, applied, before }: MigrationReport): string {
  const counts = { applied: before + applied.length, pending: later.length };
  return JSON.stringify({ later: later.slice(-MOST_NAMES), ...counts } satisfies JobReport);
}

/** In characters. It leaves room for the escapes of JSON. */
const LONGEST_FAILURE = 3_000;

/** @param problem with its quotes marked, which the Job's log cannot tell the controller */
export function failureReportText(problem: string): string {
  return JSON.stringify({ problem: problem.slice(0, LONGEST_FAILURE) });
}

export function readFailureReport(message: string | undefined): string | undefined {
  const problem = valueAt(parseJson(message), 'problem');
  return typeof problem === 'string' ? problem : undefined;
}

/** Returns undefined for anything that is not a report, such as another program's last output. */
export function readReport(message: string | undefined): JobReport | undefined {
  const report = parseJson(message);
  const [later, applied, pending] = ['later', 'applied', 'pending'].map((key) => valueAt(report, key));
  if (!isNames(later)) return undefined;
  return typeof applied === 'number' && typeof pending === 'number' ? { later, applied, pending } : { later };
}

/** Parses a JSON list of file names. Returns undefined for anything else. */
export function readNames(json: string | undefined): readonly string[] | undefined {
  const names = parseJson(json);
  return isNames(names) ? names : undefined;
}

function isNames(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((name) => typeof name === 'string');
}
