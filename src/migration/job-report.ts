/**
 * What the Job of a migration tells the controller of a cluster when it is done: how many files are applied, and the names of
 * contract files, as one JSON object in the container's termination message. Pure.
 */
import { valueAt } from '../base/raw-value.ts';
import type { MigrationReport } from './run.ts';

export interface JobReport {
  /** What waits until no instance of an older version is left. */
  readonly later: readonly string[];
  /** How many files are applied, and how many are not; not told by older versions. */
  readonly applied?: number;
  readonly pending?: number;
}

/** Kubernetes keeps 4,096 bytes of a message; a name has up to 255. */
const MOST_NAMES = 6;

/** @param run what has been done, as `runMigrations` tells it */
export function reportText({ later, applied, before }: MigrationReport): string {
  const counts = { applied: before + applied.length, pending: later.length };
  return JSON.stringify({ later: later.slice(-MOST_NAMES), ...counts } satisfies JobReport);
}

/** Undefined for whatever is none, as another program's last words. */
export function readReport(message: string | undefined): JobReport | undefined {
  const report = parsed(message);
  const [later, applied, pending] = ['later', 'applied', 'pending'].map((key) => valueAt(report, key));
  if (!isNames(later)) return undefined;
  return typeof applied === 'number' && typeof pending === 'number' ? { later, applied, pending } : { later };
}

/** The names of files as JSON; undefined for whatever is none. */
export function readNames(json: string | undefined): readonly string[] | undefined {
  const names = parsed(json);
  return isNames(names) ? names : undefined;
}

function parsed(json: string | undefined): unknown {
  if (json === undefined) return undefined;
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}

function isNames(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((name) => typeof name === 'string');
}
