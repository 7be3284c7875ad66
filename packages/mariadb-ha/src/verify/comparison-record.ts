/**
 * What the lease records about the comparison of the servers. The primary writes it, so that it survives a failover, and the
 * other members, the controller and the commands read it. Pure.
 */
import * as z from 'zod';
import { defined, nonEmpty } from '@holdfast/base';
import {
  differenceSchema,
  progressSchema,
  repairedSchema,
  skippedSchema,
  type ComparisonStatus,
} from './comparison-status.ts';

const foundSchema = differenceSchema.extend({
  /** It is repaired without a further request, because a schema change has caused it or `--repair` was given. */
  isToRepair: z.boolean(),
  /** The primary and the run id of the server when it was found. If either changes, the table is compared again. */
  basis: z.string(),
});

export const comparisonRecordSchema = z.object({
  comparedAt: z.int().optional(),
  /** When the last comparison of all tables ended, even if it left a server out. */
  attemptedAt: z.int().optional(),
  /** The comparison of all tables that is under way. The next primary continues it after the table `after`. */
  full: z
    .object({
      reason: progressSchema.shape.reason,
      request: z.string().optional(),
      after: z.string().optional(),
      /** The servers that did not respond, and were left out. */
      missing: z.array(z.string()),
    })
    .optional(),
  progress: progressSchema.optional(),
  unverified: z.array(z.string()),
  differences: z.array(foundSchema),
  skipped: z.array(skippedSchema),
  /** Tells one run of a server to clone the primary. */
  repair: z.object({ id: z.string(), server: z.string(), life: z.string() }).optional(),
  repaired: z.array(repairedSchema),
  /** The last request whose comparison has finished. */
  answered: z.string().optional(),
  problem: z.string().optional(),
});

/** What `holdfast database verify` writes to the lease. */
export const verifyRequestSchema = z.object({ id: z.string(), repair: z.boolean() });

export type ComparisonRecord = z.infer<typeof comparisonRecordSchema>;
export type FoundDifference = z.infer<typeof foundSchema>;
export type VerifyRequest = z.infer<typeof verifyRequestSchema>;

export const NO_COMPARISON: ComparisonRecord = { unverified: [], differences: [], skipped: [], repaired: [] };

/** The part of the lease that these functions read. */
interface Recorded {
  readonly comparison: ComparisonRecord | null;
}

/** Returns whether a server is known to differ from the primary. */
export function differs(lease: Recorded | undefined, id: string | undefined): boolean {
  return lease?.comparison?.differences.some(({ server }) => server === id) === true;
}

/** Returns whether a server has tables that have yet to be compared since a schema change. */
export function isUnverified(lease: Recorded | undefined, id: string | undefined): boolean {
  return lease?.comparison?.unverified.some((server) => server === id) === true;
}

/** Returns whether a server differs from the primary, or may do so since a schema change. */
export function mayDiffer(lease: Recorded | undefined, id: string | undefined): boolean {
  return differs(lease, id) || isUnverified(lease, id);
}

/** Returns undefined until a primary of this release has run. */
export function comparisonStatus(lease: Recorded | undefined): ComparisonStatus | undefined {
  const record = lease?.comparison ?? undefined;
  if (record === undefined) return undefined;
  const { comparedAt, progress, problem, repair } = record;
  const unverified = nonEmpty(record.unverified);
  const repaired = nonEmpty(record.repaired);
  const skipped = nonEmpty(record.skipped);
  return {
    state: stateOf(record),
    ...defined({ comparedAt, progress, unverified, repairing: repair?.server, repaired, skipped, problem }),
    differences: record.differences.map(
      ({ isToRepair: _repair, basis: _basis, ...difference }) => difference,
    ),
  };
}

function stateOf(record: ComparisonRecord): ComparisonStatus['state'] {
  const { differences, full, unverified, problem, comparedAt } = record;
  if (differences.length > 0)
    return differences.some(({ isToRepair }) => isToRepair) ? 'repairing' : 'differs';
  if (full !== undefined || unverified.length > 0) return 'comparing';
  if (problem !== undefined) return 'failed';
  return comparedAt === undefined ? 'comparing' : 'equal';
}
