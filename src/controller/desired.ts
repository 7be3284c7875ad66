/**
 * The desired state: the desired version, the active version, and manual overrides. A version becomes active once its
 * migrations are applied. Until then the previous one stays active, so a failing migration holds back new instances and
 * leaves the old ones alone.
 */
import type { ResolvedApp } from '../platform/platform.ts';
import type { Canaries, RolloutRequests } from '../scaling/canary/canary.ts';
import type { ReplicaSiteRole } from '../platform/replica-site-role.ts';

export interface Desired {
  /** The desired version. */
  readonly latest: ResolvedApp;
  readonly active?: ResolvedApp;
  /** The last known good version. Only platforms with automatic rollback keep it. */
  readonly accepted?: ResolvedApp;
  /** Why the desired version was rolled back. It is not activated again until it changes. */
  readonly refused?: string;
  /** The set of migrations whose contract has begun. */
  readonly contracting?: string;
  readonly replicaSite?: ReplicaSiteRole | undefined;
  readonly canaries?: Canaries;
  readonly rolloutRequests?: RolloutRequests;
  /** The instance counts that `scale` has set, by service. */
  readonly scale: Readonly<Record<string, number>>;
}
