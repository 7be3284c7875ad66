/** The status of a service's canary release, and the requests that steer it. */
import * as z from 'zod';
import { STEP_OUTCOMES } from '../scaling/canary/canary.ts';
import { ROLLOUT_ACTIONS } from '../scaling/rollout-request.ts';

const latency = (name: string): z.ZodExactOptional<z.ZodInt> =>
  z.int().describe(`The ${name} of its response times, in ms.`).exactOptional();

const version = z.object({
  instances: z.array(z.string().describe('The name of an instance.')).readonly(),
  requests: z.int().describe('How many of its requests were compared in this step.'),
  errors: z.int().describe('How many of those failed.'),
  p50: latency('median'),
  p95: latency('p95'),
  p99: latency('p99'),
});

export const rolloutStatusSchema = z
  .object({
    state: z
      .enum(['starting', 'serving', 'paused', 'promoted', 'aborted'])
      .describe('starting, serving, paused, promoted or aborted.'),
    share: z.int().describe('The percentage of the users that the new version gets.'),
    steps: z.array(z.int().describe('The percentage of a step.')).readonly(),
    since: z.int().describe('When this step began, in ms since the epoch.'),
    stage: z.string().describe('Identifies this step of this release.'),
    message: z.string().describe('What it waits for, or why it was aborted.'),
    preview: z.string().describe('The request header that selects the new version.').exactOptional(),
    stable: version.describe('The old version.'),
    canary: version.describe('The new version.'),
  })
  .describe('A canary release that is in progress or was aborted.')
  .readonly();

export type RolloutStatus = z.infer<typeof rolloutStatusSchema>;

const verdict = z.object({
  share: z.int().describe('The percentage of the step.'),
  since: z.int().describe('When it began, in ms since the epoch.'),
  outcome: z.enum(STEP_OUTCOMES).describe('passed, unjudged or failed.'),
  reason: z.string().describe('The figures, or why it was not judged.'),
});

export const verdictsSchema = z
  .array(verdict.describe('How one step ended.'))
  .describe('The steps of its last canary that have ended. They are reported until the next release.')
  .readonly();

/** The requests of `holdfast rollout`, by service. */
export const rolloutRequestsSchema = z.record(
  z.string(),
  z.object({ action: z.enum(ROLLOUT_ACTIONS), stage: z.string(), at: z.number().optional() }),
);
