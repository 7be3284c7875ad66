/**
 * The desired state: the desired version, the release state, and manual overrides. A version becomes active once its
 * migrations are applied. Until then the previous one stays active, so a failing migration holds back new instances and
 * leaves the old ones alone.
 */
import type { ControllerState, ResolvedApp } from '../platform/platform.ts';
import type { ReleaseState } from '../release/state.ts';

export interface Desired<P = ResolvedApp>
  extends ReleaseState<P>, Pick<ControllerState, 'scale' | 'rolloutRequests' | 'recreateRequests'> {
  /** The desired version. */
  readonly latest: P;
}
