/** What a router has counted for the comparison of a canary with the stable version. It is sent between processes. */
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
