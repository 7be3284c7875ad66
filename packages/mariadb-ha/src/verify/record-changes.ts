/** Decides how the primary's record of the comparison changes, and when all tables are compared. Pure. */
import { Cron } from 'croner';
import { listed } from '@holdfast/base/text';
import type { ComparisonRecord, FoundDifference, VerifyRequest } from './comparison-record.ts';
import type { SkippedTable } from './comparison-status.ts';

/** The value of `database.verify` that turns the schedule off. */
const NEVER = 'never';
const WEEKLY = '0 3 * * 0';
/** A comparison that had to leave a server out is repeated after this many ms. */
const RETRY = 3_600_000;
/** The lease is written often, so its lists are limited. A server differs whether it has one difference or a thousand. */
const MOST_PER_SERVER = 20;
const MOST_SKIPPED = 100;

/**
 * Returns the record as a new primary sees it. If that is a server that differed, its data counts from now on, and it is the
 * others that differ.
 */
export function takenOver(
  record: ComparisonRecord,
  self: string,
  others: readonly string[],
): ComparisonRecord {
  const own = record.differences.filter(({ server }) => server === self);
  if (own.length === 0) return { ...record, progress: undefined };
  const theirs = others.flatMap((server) => {
    const known = record.differences.filter((one) => one.server === server);
    const added = own.filter(({ table }) => known.every((one) => one.table !== table));
    // Somebody who asked for a repair meant the former primary's values, so only a schema change is still followed up.
    return [...known, ...added].map((one) => ({ ...one, server, basis: '', isToRepair: false }));
  });
  return { ...record, differences: theirs, repair: undefined, progress: undefined };
}

export interface RunFacts {
  readonly request: VerifyRequest | null;
  /** `database.verify`, if the file sets it. */
  readonly schedule: string | undefined;
  /** Every other server replicates. */
  readonly isComplete: boolean;
  /** In ms since the epoch. */
  readonly now: number;
}

/** Begins a comparison of all tables if one is due, and ends one whose request was withdrawn. */
export function withDueRun(record: ComparisonRecord, facts: RunFacts): ComparisonRecord {
  const { full, answered } = record;
  const request = facts.request?.id === answered ? undefined : facts.request?.id;
  if (full !== undefined && full.request === request) return record;
  if (request !== undefined) return { ...record, full: { reason: 'request', request, missing: [] } };
  const reason = facts.isComplete ? dueReason(record, facts) : undefined;
  return { ...record, full: reason && { reason, missing: [] } };
}

/** Returns whether a comparison of all tables is due, as soon as every server replicates. */
export function dueReason(
  { comparedAt, attemptedAt }: ComparisonRecord,
  { schedule = WEEKLY, now }: Pick<RunFacts, 'schedule' | 'now'>,
): 'first' | 'schedule' | undefined {
  const hasFailed = attemptedAt !== undefined && attemptedAt !== comparedAt;
  if (hasFailed && Math.abs(now - attemptedAt) < RETRY) return undefined;
  if (comparedAt === undefined) return 'first';
  if (schedule === NEVER) return undefined;
  return hasFailed || nextTick(schedule, comparedAt) <= now ? 'schedule' : undefined;
}

let lastTick = { schedule: '', after: 0, at: 0 };

/** The primary asks twice a second, so the last answer is kept. */
function nextTick(schedule: string, after: number): number {
  if (lastTick.schedule !== schedule || lastTick.after !== after) {
    const at = new Cron(schedule, { utcOffset: 0 }).nextRun(new Date(after))?.getTime() ?? Infinity;
    lastTick = { schedule, after, at };
  }
  return lastTick.at;
}

/** @param reasons why each server that was left out could not be compared */
export function withRunFinished(
  record: ComparisonRecord,
  { request, now }: Pick<RunFacts, 'request' | 'now'>,
  reasons: readonly string[],
): ComparisonRecord {
  const { missing = [], request: id } = record.full ?? {};
  const isToRepair = request !== null && request.id === id && request.repair;
  const why = reasons.length === 0 ? '' : `: ${[...new Set(reasons)].join('; ')}`;
  return {
    ...record,
    full: undefined,
    progress: undefined,
    attemptedAt: now,
    comparedAt: missing.length === 0 ? now : record.comparedAt,
    answered: id ?? record.answered,
    problem: missing.length === 0 ? undefined : `${listed(missing)} could not be compared${why}`,
    differences: record.differences.map((one) => ({ ...one, isToRepair: one.isToRepair || isToRepair })),
  };
}

/** Replaces what was known about a part of one server. A repair that was due stays due. */
export function withDifferences(
  record: ComparisonRecord,
  { server, isCovered }: { readonly server: string; readonly isCovered: (one: FoundDifference) => boolean },
  found: readonly FoundDifference[],
): ComparisonRecord {
  const known = record.differences.filter((one) => one.server === server);
  const all = [...found, ...known.filter((one) => !isCovered(one))];
  const isToRepair = found.some((one) => one.isToRepair) || known.some((one) => one.isToRepair);
  const own = all.slice(0, MOST_PER_SERVER).map((one) => ({ ...one, isToRepair }));
  const differences = [...record.differences.filter((one) => one.server !== server), ...own];
  return { ...record, differences: differences.toSorted((a, b) => a.server.localeCompare(b.server)) };
}

export function withSkipped(
  record: ComparisonRecord,
  table: string,
  reason: string | undefined,
): ComparisonRecord {
  const own: SkippedTable[] = reason === undefined ? [] : [{ table, reason }];
  const skipped = [...record.skipped.filter((one) => one.table !== table), ...own];
  return {
    ...record,
    skipped: skipped.toSorted((a, b) => a.table.localeCompare(b.table)).slice(0, MOST_SKIPPED),
  };
}

/** A clone is an exact copy, so nothing of the server differs any more. */
export function withRepaired(
  record: ComparisonRecord,
  repaired: ComparisonRecord['repaired'][number],
): ComparisonRecord {
  const isOther = ({ server }: { readonly server: string }): boolean => server !== repaired.server;
  const differences = record.differences.filter(isOther);
  const isFailed = record.attemptedAt !== record.comparedAt;
  return {
    ...record,
    repair: undefined,
    differences,
    problem: differences.length === 0 && !isFailed ? undefined : record.problem,
    repaired: [...record.repaired.filter(isOther), repaired],
  };
}

export function withRepairGivenUp(record: ComparisonRecord, server: string, why: string): ComparisonRecord {
  const differences = record.differences.map((one) =>
    one.server === server ? { ...one, isToRepair: false } : one,
  );
  return { ...record, repair: undefined, differences, problem: `${server} could not be repaired: ${why}` };
}
