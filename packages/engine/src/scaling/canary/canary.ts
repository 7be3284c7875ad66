/**
 * The stored state of a canary release, and how a new release changes it. Pure.
 *
 * ```text
 * preparing ─▶ starting ─▶ serving (once for each step, then at 100 %) ─▶ promoted
 *     └───────────┴───────────┴─▶ aborted ─▶ withdrawn
 * ```
 */
import { isDeepStrictEqual } from 'node:util';
import { canSplitUsers, type App, type Service } from '@holdfast/spec';
import type { Baseline } from './traffic.ts';

export const ALL_USERS = 100;

export const STEP_OUTCOMES = ['passed', 'unjudged', 'failed'] as const;

/** How one step ended. */
export interface StepVerdict {
  readonly share: number;
  /** When the step began, in ms since the epoch. */
  readonly since: number;
  readonly outcome: (typeof STEP_OUTCOMES)[number];
  readonly reason: string;
}

export interface Canary {
  /**
   * - `preparing`: the routers are being told to keep users away from new instances
   * - `starting`: the new instances start, and get the smoke requests
   * - `serving`: `share` percent of the users are on the new version
   * - `promoted`: the old instances are being removed
   * - `aborted`: the old version has all users again, although the active spec is still the new one
   * - `withdrawn`: the active spec no longer has the new version, whose instances are being removed
   */
  readonly phase: 'preparing' | 'starting' | 'serving' | 'promoted' | 'aborted' | 'withdrawn';
  readonly share: number;
  /** When the phase or step began, in ms since the epoch. */
  readonly since: number;
  /** The revision hashes of the old and the new version. */
  readonly from: string;
  readonly revision: string;
  /** The revisions of earlier canaries, whose remaining instances belong to neither version. */
  readonly discarded: readonly string[];
  /** The ids of the instances that the routers use for each version. */
  readonly stableIds: readonly string[];
  readonly canaryIds: readonly string[];
  /** The new instances that the routers have as servers. HAProxy ignores all rules after one that names any other. */
  readonly servingIds?: readonly string[];
  /** The random value of the preview header. */
  readonly token: string;
  /** A drill's canary is a copy of the active version, some of whose responses the routers replace with errors. */
  readonly isDrill?: true;
  /** Why it was aborted. */
  readonly reason?: string;
  /** It was aborted because the new version failed, and not on request or with another canary. */
  readonly hasFailed?: true;
  /** The instances of such a version that still exist. */
  readonly rejectedIds?: readonly string[];
  /** The steps that have ended, and the old version's traffic during them. */
  readonly verdicts?: readonly StepVerdict[];
  readonly baseline?: Baseline;
  /** It was promoted and is over. It stays only for its verdicts, until another version becomes active. */
  readonly hasEnded?: true;
}

/** By service. */
export type Canaries = Readonly<Record<string, Canary>>;

/** Whether the old version's instances must stay, although they differ from the active spec. */
export function keepsOldVersion({ phase }: Canary): boolean {
  return phase !== 'promoted' && phase !== 'withdrawn';
}

export function isUnderWay({ phase }: { readonly phase: string }): boolean {
  return phase === 'preparing' || phase === 'starting' || phase === 'serving';
}

export function isRolledBack({ phase }: { readonly phase: string }): boolean {
  return phase === 'aborted' || phase === 'withdrawn';
}

/** Whether the canary still applies to the active revision: a release must lead to it, and a drill must start from it. */
export function belongsToRevision({ isDrill, from, revision }: Canary, active: string | undefined): boolean {
  return (isDrill ? from : revision) === active;
}

export function versionOf(
  canary: Canary,
  { template }: { readonly template: string },
): 'stable' | 'canary' | 'discarded' {
  if (template === canary.revision) return 'canary';
  return canary.discarded.includes(template) ? 'discarded' : 'stable';
}

/** Starts again from the first step with another revision. */
export function restarted(canary: Canary, revision: string, now: number): Canary {
  const { from, stableIds, token } = canary;
  const discarded = [...new Set([...canary.discarded, canary.revision])].filter((one) => one !== revision);
  return {
    from,
    stableIds,
    token,
    phase: 'preparing',
    share: 0,
    since: now,
    revision,
    discarded,
    canaryIds: [],
    servingIds: [],
    rejectedIds: [],
  };
}

/** A new secret or address changes the revision, but must not release an aborted version again. */
export function revised(canary: Canary, revision: string, now: number): Canary {
  const next = restarted(canary, revision, now);
  return canary.phase === 'aborted' ? { ...canary, revision, discarded: next.discarded } : next;
}

export function withdrawn(canary: Canary, reason = 'another release has replaced it'): Canary {
  return { reason, ...canary, phase: 'withdrawn', share: 0 };
}

interface Version {
  readonly app: App;
  readonly templates: Readonly<Record<string, string>>;
}

export interface Release {
  /** The version that has the users, and the one that becomes active. */
  readonly stable: Version | undefined;
  readonly next: Version;
  /** Whether a change of this service's revision is a new version, and not only a new secret or address. */
  readonly isNewVersion: (before: Service, after: Service) => boolean;
  readonly instances: readonly { id: string; service: string; state: string; template: string }[];
  readonly now: number;
  readonly token: () => string;
}

/** Returns the canaries to store together with a new active version. */
export function canariesAfter(canaries: Canaries, release: Release): Canaries {
  const entries = release.next.app.services.flatMap((service) => {
    const known = canaryOf(withoutEnded(canaries), service.name);
    const next =
      known !== undefined && keepsOldVersion(known)
        ? continued(known, service, release)
        : (begun(known, service, release) ?? known);
    return next === undefined ? [] : [[service.name, next] as const];
  });
  // Canaries that were aborted together are tried again together.
  const isRetry = entries.some(([, { phase }]) => phase === 'preparing');
  const retried = (canary: Canary): Canary =>
    isRetry && canary.phase === 'aborted'
      ? { ...restarted(canary, canary.revision, release.now), token: release.token() }
      : canary;
  return Object.fromEntries(entries.map(([name, canary]) => [name, retried(canary)]));
}

/** A service may have the name of a property of every object, such as `constructor`. */
export function canaryOf(canaries: Canaries | undefined, service: string): Canary | undefined {
  return canaries !== undefined && Object.hasOwn(canaries, service) ? canaries[service] : undefined;
}

export function withoutEnded(canaries: Canaries = {}): Canaries {
  return Object.fromEntries(Object.entries(canaries).filter(([, { hasEnded }]) => !hasEnded));
}

function continued(
  canary: Canary,
  service: Service,
  { stable, next, now, token, isNewVersion }: Release,
): Canary | undefined {
  const revision = next.templates[service.name] ?? '';
  if (revision === canary.revision) return service.rollout && canary;
  const before = stable?.app.services.find(({ name }) => name === service.name);
  // A changed secret gives the last known good version another revision.
  const isReverted = [canary.from, stable?.templates[service.name]].includes(revision);
  if (isReverted || !allowsCanary(before, service)) return withdrawn(canary);
  return { ...(isNewVersion(before, service) ? restarted : revised)(canary, revision, now), token: token() };
}

function begun(last: Canary | undefined, service: Service, release: Release): Canary | undefined {
  const { stable, next, instances, now } = release;
  const before = stable?.app.services.find(({ name }) => name === service.name);
  const from = stable?.templates[service.name] ?? '';
  const revision = next.templates[service.name] ?? '';
  if (from === revision || !allowsCanary(before, service) || !release.isNewVersion(before, service))
    return undefined;
  const discarded = revisionsOf(last).filter((one) => one !== from && one !== revision);
  const stableIds = instances
    .filter((one) => one.service === service.name && ['ready', 'unready'].includes(one.state))
    .filter(({ template }) => template !== revision && !discarded.includes(template))
    .map(({ id }) => id)
    .toSorted();
  if (stableIds.length === 0) return undefined;
  return {
    phase: 'preparing',
    share: 0,
    since: now,
    from,
    revision,
    discarded,
    stableIds,
    canaryIds: [],
    token: release.token(),
  };
}

function revisionsOf(canary: Canary | undefined): string[] {
  return canary === undefined ? [] : [...canary.discarded, canary.from, canary.revision];
}

/** Both versions are servers of one backend, so they must be routed in the same way. */
function allowsCanary(before: Service | undefined, after: Service): before is Service {
  if (before === undefined || after.rollout === undefined || !canSplitUsers(before)) return false;
  const routing = ({ isHttp2, stateful }: Service): unknown[] => [isHttp2, stateful?.key, stateful?.handoff];
  return isDeepStrictEqual(routing(before), routing(after));
}
