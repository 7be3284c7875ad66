/**
 * Derives from the release state what may run and where traffic goes. The phases and the platforms read only this value, so they
 * need not know the steps of a canary or the roles of sites. It is plain JSON. Pure.
 */
import { defined, nonEmpty, shortDigest } from '@holdfast/base';
import {
  DEFAULT_PAGE,
  DEFAULT_RETRY_AFTER,
  type RouterSpec,
  type VersionSplit,
} from '@holdfast/router/config';
import type { SlotSplit } from '@holdfast/router/tables';
import { slotsOfShare } from '@holdfast/sessions/protocol';
import type { App, Service } from '@holdfast/spec';
import {
  ALL_USERS,
  isRolledBack,
  isUnderWay,
  keepsOldVersion,
  withoutEnded,
  type Canary,
} from '../scaling/canary/canary.ts';
import { DRILL_FAILURES } from '../scaling/canary/drill-canary.ts';
import { canaryId } from '../scaling/canary/verdict.ts';
import type { Maintenance, ReleaseState } from './state.ts';

export interface Serving {
  /** If present, nothing of the application runs but the router, which forwards every request or responds with 503. */
  readonly idle?: { readonly reason: string; readonly forwardTo?: string | undefined };
  /** If present, only the team reaches the services, and no worker, job or scheduled event runs. */
  readonly maintenance?: Maintenance;
  /** The services that are being replaced without overlap. Their requests wait in the router, or get the maintenance page. */
  readonly closed?: readonly string[];
  /** The services that have instances of several versions. Any other service runs only the active one. */
  readonly services: readonly SideBySide[];
}

export interface SideBySide {
  readonly service: string;
  /** The revision hashes of the two versions, and of earlier attempts, whose instances get no users. */
  readonly from: string;
  readonly revision: string;
  readonly discarded: readonly string[];
  /** Whether the old version keeps all its instances, and whether the new one has its own beside them. */
  readonly keepsOld: boolean;
  readonly runsNew: boolean;
  /** The number of instances that each version has now. */
  readonly counts: Readonly<Record<'old' | 'new', number>>;
  /** The percentage of the users that the new version gets. */
  readonly share: number;
  /** The new version is a copy of the active one, for a drill. */
  readonly isCopy: boolean;
  /** The new version fails its users, so they leave it without waiting for their sessions to end. */
  readonly isRejected: boolean;
  /** Why the release must be rolled back. */
  readonly failure?: string | undefined;
  readonly split?: VersionSplit | undefined;
}

interface Instance {
  readonly id: string;
  readonly template: string;
}

export function servingOf({
  replicaSite,
  canaries = {},
  recreation,
  maintenance,
}: Pick<ReleaseState<unknown>, 'replicaSite' | 'canaries' | 'recreation' | 'maintenance'>): Serving {
  if (replicaSite !== undefined)
    return {
      idle: { reason: 'this is a replica site', forwardTo: replicaSite.forwardTo },
      ...defined({ maintenance }),
      services: [],
    };
  return {
    ...defined({ maintenance, closed: nonEmpty(recreation?.closed ?? []) }),
    services: Object.entries(withoutEnded(canaries)).map(([service, canary]) => fromCanary(service, canary)),
  };
}

export function isClosed(service: string, serving: Serving | undefined): boolean {
  return serving?.closed?.includes(service) === true;
}

export const IN_MAINTENANCE = 'maintenance is on';

/** Whether a service is a worker that must not run now. Any other keeps its instances, and so its sessions. */
export function isHeld(
  { isWorker }: Service,
  { maintenance }: Pick<Serving, 'maintenance'> | Pick<ReleaseState<unknown>, 'maintenance'>,
): boolean {
  return isWorker === true && maintenance !== undefined;
}

/** Returns where the router shows the maintenance page, which is empty for an application that does not use it. */
export function maintenanceRouting(
  { maintenance: settings = {} }: App,
  serving: Serving | undefined,
): Pick<RouterSpec, 'maintenance' | 'closed' | 'unavailablePage'> {
  const { page = DEFAULT_PAGE, retryAfter = DEFAULT_RETRY_AFTER, allow = [], whenUnavailable } = settings;
  return defined({
    maintenance: serving?.maintenance && { page, retryAfter, allow, token: serving.maintenance.token },
    closed: serving?.closed && { services: serving.closed, page },
    unavailablePage: whenUnavailable === true ? page : undefined,
  });
}

function fromCanary(service: string, canary: Canary): SideBySide {
  const { phase, from, revision, discarded, share } = canary;
  return {
    service,
    from,
    revision,
    discarded,
    keepsOld: keepsOldVersion(canary),
    runsNew: phase === 'starting' || phase === 'serving',
    counts: { old: canary.stableIds.length, new: canary.canaryIds.length },
    share,
    isCopy: canary.isDrill === true,
    isRejected: isRolledBack(canary) && canary.hasFailed === true,
    failure: phase === 'aborted' ? canary.reason : undefined,
    split: splitOf(canary),
  };
}

function splitOf(canary: Canary): VersionSplit | undefined {
  const { phase, stableIds, canaryIds, rejectedIds = [], share, token } = canary;
  if (isUnderWay(canary))
    return {
      balanced: stableIds,
      canary: {
        instances: canary.servingIds ?? [],
        share,
        id: canaryId(canary),
        token,
        ...(canary.isDrill && share > 0 && { failures: DRILL_FAILURES }),
      },
    };
  if (stableIds.length === 0 || canaryIds.length + rejectedIds.length === 0) return undefined;
  if (phase === 'promoted') return { balanced: canaryIds };
  return { balanced: stableIds, ...(rejectedIds.length > 0 && { rejected: rejectedIds }) };
}

export function sideBySide(serving: Serving | undefined, service: string): SideBySide | undefined {
  return serving?.services.find((one) => one.service === service);
}

/** Whether the old version of any service has users, or may get them back. */
export function keepsOld({ services }: Serving): boolean {
  return services.some((one) => one.keepsOld);
}

/** Whether workers and jobs must wait for the verdict on the new version. */
export function awaitsVerdict({ services }: Serving): boolean {
  return services.some((one) => one.keepsOld && !one.isCopy);
}

export function versionSplits({ services }: App, serving: Serving | undefined): Map<string, VersionSplit> {
  const splits = services.flatMap(({ name, rollout }) => {
    const split = sideBySide(serving, name)?.split;
    if (split === undefined) return [];
    return [
      [
        name,
        { ...split, canary: split.canary && { ...split.canary, userHeader: rollout?.userHeader } },
      ] as const,
    ];
  });
  return new Map(splits);
}

/** Returns the hash of a router's structure together with where traffic goes, which takes effect by a reload. */
export function structureWith(own: string, app: App, serving: Serving | undefined): string {
  const pages = Object.entries(maintenanceRouting(app, serving));
  const structure = pages.length === 0 ? own : shortDigest(JSON.stringify([own, pages]));
  if (serving?.idle !== undefined) return shortDigest(JSON.stringify([structure, serving.idle.forwardTo]));
  const splits = versionSplits(app, serving);
  return splits.size === 0 ? structure : shortDigest(JSON.stringify([structure, ...splits]));
}

/** Adds where traffic goes to a version that was resolved without that. */
export function withServing<P extends { app: App; structure: string; serving?: Serving }>(
  version: P,
  serving: Serving,
): P {
  if (version.serving !== undefined) return version;
  return { ...version, serving, structure: structureWith(version.structure, version.app, serving) };
}

export function sideOf(
  both: SideBySide,
  { template }: Pick<Instance, 'template'>,
): 'old' | 'new' | 'discarded' {
  if (template === both.revision) return 'new';
  return both.discarded.includes(template) ? 'discarded' : 'old';
}

/** Whether the version that an instance runs should receive users. */
export function mayOwnSlots(both: SideBySide | undefined, instance: Instance): boolean {
  if (both === undefined) return true;
  return { old: both.share < ALL_USERS, new: both.share > 0, discarded: false }[sideOf(both, instance)];
}

/** Returns undefined unless both versions have users. */
export function slotSplit(
  both: SideBySide | undefined,
  instances: readonly Instance[],
): SlotSplit | undefined {
  if (both === undefined || both.share === 0 || both.share === ALL_USERS) return undefined;
  const newIds = instances.filter((one) => sideOf(both, one) === 'new').map(({ id }) => id);
  return { boundary: slotsOfShare(both.share), newIds };
}
