/** Derives from the stored canaries where the routers and the owner tables send users, on both platforms. Pure. */
import type { App } from '../app/model.ts';
import { shortDigest } from '../base/digest.ts';
import { slotsOfShare } from '../protocol/slot.ts';
import type { VersionSplit } from '../routing/router/config/router-spec.ts';
import type { SlotSplit } from '../routing/version-slots.ts';
import {
  ALL_USERS,
  canaryOf,
  isUnderWay,
  versionOf,
  type Canaries,
  type Canary,
} from '../scaling/canary/canary.ts';
import { canaryId } from '../scaling/canary/verdict.ts';
import type { ResolvedApp, ControllerState } from './platform.ts';
import { DRILL_FAILURES } from '../scaling/canary/drill-canary.ts';
import { structureAs } from './replica-site-role.ts';

export function versionSplits({ services }: App, canaries: Canaries | undefined): Map<string, VersionSplit> {
  const splits = services.flatMap(({ name, rollout }) => {
    const canary = canaryOf(canaries, name);
    const split = canary && splitOf(canary, rollout?.userHeader);
    return split === undefined ? [] : [[name, split] as const];
  });
  return new Map(splits);
}

function splitOf(canary: Canary, userHeader: string | undefined): VersionSplit | undefined {
  const { phase, stableIds, canaryIds, share, token } = canary;
  if (isUnderWay(canary))
    return {
      balanced: stableIds,
      canary: {
        instances: canary.servingIds ?? [],
        share,
        id: canaryId(canary),
        token,
        userHeader,
        ...(canary.isDrill && share > 0 && { failures: DRILL_FAILURES }),
      },
    };
  if (stableIds.length === 0 || canaryIds.length === 0) return undefined;
  return { balanced: phase === 'promoted' ? canaryIds : stableIds };
}

/** Returns the hash of a router's structure with these splits, which take effect by a reload. */
export function structureWith(structure: string, splits: ReadonlyMap<string, VersionSplit>): string {
  return splits.size === 0 ? structure : shortDigest(JSON.stringify([structure, ...splits]));
}

/** Adds the canaries to an application that was resolved without them. */
export function withCanaries<P extends ResolvedApp>(resolved: P, canaries: Canaries | undefined): P {
  if (canaries === undefined || resolved.canaries !== undefined) return resolved;
  return {
    ...resolved,
    canaries,
    structure: structureWith(resolved.structure, versionSplits(resolved.app, canaries)),
  };
}

/** Adds everything that the controller stores and a machine's router depends on. */
export function asRouted<P extends ResolvedApp>(
  resolved: P,
  { canaries, replicaSite }: Pick<ControllerState, 'canaries' | 'replicaSite'>,
): P {
  return replicaSite === undefined
    ? withCanaries(resolved, canaries)
    : { ...resolved, replicaSite, structure: structureAs(resolved.structure, replicaSite) };
}

/** Whether an instance's version is to have any users. */
export function mayOwnSlots(canary: Canary | undefined, instance: { readonly template: string }): boolean {
  if (canary === undefined) return true;
  return { stable: canary.share < ALL_USERS, canary: canary.share > 0, discarded: false }[
    versionOf(canary, instance)
  ];
}

/** Returns undefined unless both versions have users. */
export function slotSplit(
  canary: Canary | undefined,
  instances: readonly { id: string; template: string }[],
): SlotSplit | undefined {
  if (canary === undefined || canary.share === 0 || canary.share === ALL_USERS) return undefined;
  const canaryIds = instances.filter((one) => versionOf(canary, one) === 'canary').map(({ id }) => id);
  return { boundary: slotsOfShare(canary.share), canaryIds };
}
