/** The commands with which a user steers a release that is in progress. */

export const ROLLOUT_ACTIONS = ['promote', 'promote-all', 'abort', 'drill'] as const;

/** It names the stage that the user saw, so it takes effect once, and never on a later release. */
export interface RolloutRequest {
  readonly action: (typeof ROLLOUT_ACTIONS)[number];
  readonly stage: string;
  /** For `drill`, whose `stage` is random: when it was requested, in ms since the epoch. */
  readonly at?: number | undefined;
}

/** By service. */
export type RolloutRequests = Readonly<Record<string, RolloutRequest>>;
