/** What a router has counted for the judgement of a canary or a release. It is sent between processes. */
import * as z from 'zod';

export const versionCounters = z.object({
  /** Identifies the worker process. Each one counts from zero. */
  worker: z.string(),
  /** By `SERVICE:INSTANCE`. */
  servers: z.record(
    z.string(),
    z.object({
      requests: z.int(),
      errors: z.int(),
      /** The requests without a final status so far, which includes those that were upgraded. */
      unanswered: z.int(),
      abandoned: z.int(),
      /** The requests whose response has not ended. */
      open: z.int(),
    }),
  ),
  /** Histograms by `SERVICE:stable` and `SERVICE:canary`. */
  latency: z.record(z.string(), z.array(z.int())),
  /** The responses of each client group, by `SERVICE:VERSION:OUTCOME`. */
  outcomes: z.record(z.string(), z.array(z.int())),
});

export type VersionCounters = z.infer<typeof versionCounters>;

const responseCounts = z.object({
  /** All responses, including those that the router has generated for the service. */
  responses: z.int(),
  /** Those with a status of 500 or more, except for the maintenance page. */
  errors: z.int(),
  /** Those with a status from 400 to 499. */
  rejected: z.int(),
  /** Those with the maintenance page, while a release had closed the service. */
  pages: z.int(),
  /** Those that the instance or the router broke off without an error status. Absent if there are none. */
  cut: z.int().exactOptional(),
});

export type ResponseCounts = Readonly<z.infer<typeof responseCounts>>;

export const NO_RESPONSES: ResponseCounts = { responses: 0, errors: 0, rejected: 0, pages: 0 };

/** Returns `a + b`, or with the factor -1 `a - b`. */
export function addCounts(a: ResponseCounts, b: ResponseCounts, factor: 1 | -1 = 1): ResponseCounts {
  const sum = (key: keyof ResponseCounts): number => Math.max(0, (a[key] ?? 0) + factor * (b[key] ?? 0));
  return {
    responses: sum('responses'),
    errors: sum('errors'),
    rejected: sum('rejected'),
    pages: sum('pages'),
    ...(sum('cut') > 0 && { cut: sum('cut') }),
  };
}

const byService = z.record(z.string(), responseCounts);

export const trafficTotals = z.object({
  /** Identifies the meter. Its counts go on across reloads. */
  meter: z.string(),
  /** For how long it has counted, in ms. */
  age: z.number(),
  services: byService,
  /** The same counts at some times in the last minutes, newest first. `ago` is in ms. */
  earlier: z.array(z.object({ ago: z.number(), services: byService })),
});

export type TrafficTotals = z.infer<typeof trafficTotals>;
