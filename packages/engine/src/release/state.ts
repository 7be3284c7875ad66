/**
 * The state machine of releases, for both platforms. Pure.
 *
 * ```text
 *            admit     update-canaries, update-recreation ⟲   accept
 * desired ──────────▶ on trial ─────────────────────────────────────▶ last known good ──▶ contract
 *    ▲                    │ roll-back
 *    └── it changes ── refused
 * ```
 *
 * A release is all or nothing: it is either accepted as a whole, or the last known good version becomes active again. The phases
 * decide when an event is due, and `serving.ts` derives from the state what may run.
 */
import type { App, Service } from '@holdfast/spec';
import { canariesAfter, withdrawn, type Canaries, type Release } from '../scaling/canary/canary.ts';
import {
  afterAccept,
  afterAdmit,
  afterRollBack,
  type AdmittedChanges,
  type RecreateRequests,
  type Recreation,
} from './recreation.ts';

export interface Version {
  readonly app: App;
  /** The revision hash of each service. */
  readonly templates: Readonly<Record<string, string>>;
  /** The hash of the migration files. It is absent without migrations. */
  readonly migrationSet?: string;
  /**
   * On a machine the file does not name the code, so these two stand for it: the version of the last contract migration, and
   * how often each service was restarted.
   */
  readonly contract?: string;
  readonly restarts?: Readonly<Record<string, number>>;
}

/** What is stored while the site is a replica. It outlasts a promotion until the migrations are applied. */
export interface ReplicaSiteRole {
  /** The URL to which the router forwards every request. */
  readonly forwardTo?: string | undefined;
  /** The site may yet remain the primary site, and then continues with its previous version. */
  readonly isLeaving?: true;
}

/** The user turns it on and off. No step of a release changes it. */
export interface Maintenance {
  /** In ms since the epoch. */
  readonly since: number;
  /** The secret part of the bypass link. */
  readonly token: string;
}

/** Versions are compared by identity. */
export interface ReleaseState<V> {
  readonly active?: V | undefined;
  /** The last known good version. */
  readonly accepted?: V | undefined;
  /** Why the desired version was rolled back. It is not activated again until it changes. */
  readonly refused?: string | undefined;
  /** The set of migrations whose contract has begun. */
  readonly contracting?: string | undefined;
  readonly replicaSite?: ReplicaSiteRole | undefined;
  readonly canaries?: Canaries | undefined;
  readonly recreation?: Recreation | undefined;
  readonly maintenance?: Maintenance | undefined;
}

/** Makes the desired version active, so that instances are started from it from now on. */
export interface AdmitStep {
  readonly kind: 'admit';
  /** The version becomes active without its migrations, and nothing of it runs but the router. */
  readonly replica?: ReplicaSiteRole;
  /** Only the site's role changes, and the active version stays. */
  readonly isRoleOnly?: boolean;
}

export type ReleaseStep =
  | AdmitStep
  /** @property changes one sentence for each change of a phase or share */
  | { readonly kind: 'update-canaries'; readonly canaries: Canaries; readonly changes: readonly string[] }
  /** Closes or opens services that are replaced without overlap. */
  | { readonly kind: 'update-recreation'; readonly recreation: Recreation; readonly change: string }
  /** Marks the active version, which is now ready, as the last known good one. */
  | { readonly kind: 'accept' }
  /** Makes the last known good version active again. `stuck` names the services whose new instances fail. */
  | { readonly kind: 'roll-back'; readonly reason: string; readonly stuck: readonly string[] };

export interface ReleaseContext<V> extends Pick<Release, 'instances' | 'now' | 'token'> {
  /** The desired version. */
  readonly latest: V;
  /** The user has gone back to an earlier version, which needs no canary. */
  readonly isRollback?: boolean | undefined;
  readonly recreateRequests?: RecreateRequests | undefined;
}

export function isReleaseStep(step: { readonly kind: string }): step is ReleaseStep {
  return ['admit', 'update-canaries', 'update-recreation', 'accept', 'roll-back'].includes(step.kind);
}

/** Returns every field of the state, so that the result can be spread over an earlier one. */
export function releaseStateOf<V>(state: ReleaseState<V>): Required<ReleaseState<V>> {
  const { active, accepted, refused, contracting, replicaSite, canaries, recreation, maintenance } = state;
  return { active, accepted, refused, contracting, replicaSite, canaries, recreation, maintenance };
}

/** Turning it on again keeps the link that the team already has. */
export function nextMaintenance(
  before: Maintenance | undefined,
  isOn: boolean,
  { now, token }: Pick<Release, 'now' | 'token'>,
): Maintenance | undefined {
  return isOn ? (before ?? { since: now, token: token() }) : undefined;
}

export function nextState<V extends Version>(
  before: ReleaseState<V>,
  step: ReleaseStep,
  context: ReleaseContext<V>,
): Required<ReleaseState<V>> {
  const state = releaseStateOf(before);
  switch (step.kind) {
    case 'admit':
      return step.isRoleOnly === true
        ? { ...state, replicaSite: step.replica }
        : admitted(state, step, context);
    case 'update-canaries':
      return { ...state, canaries: step.canaries };
    case 'update-recreation':
      return { ...state, recreation: step.recreation };
    case 'accept':
      return {
        ...state,
        accepted: state.active,
        refused: undefined,
        recreation: afterAccept(state.recreation),
      };
    case 'roll-back':
      return {
        ...state,
        active: state.accepted,
        // Only the active version is refused. A newer desired version has not been tried yet.
        refused: state.active === context.latest ? step.reason : undefined,
        canaries: withdrawnCanaries(state, step.reason, step.stuck),
        recreation: afterRollBack(state.recreation),
      };
  }
}

function admitted<V extends Version>(
  state: Required<ReleaseState<V>>,
  { replica }: AdmitStep,
  context: ReleaseContext<V>,
): Required<ReleaseState<V>> {
  const { latest, recreateRequests } = context;
  // A site that is or was a replica has no old version with users.
  const hasUsers = (replica ?? state.replicaSite) === undefined;
  const recreation = afterAdmit({ ...state, recreateRequests }, changesOf(state, context, hasUsers));
  const canaries = Object.entries(hasUsers ? begunCanaries(state, context) : {});
  return {
    ...state,
    active: latest,
    refused: undefined,
    contracting: state.contracting === latest.migrationSet ? state.contracting : undefined,
    replicaSite: replica,
    // A canary is an overlap of two versions.
    canaries: Object.fromEntries(canaries.filter(([name]) => recreation?.services.includes(name) !== true)),
    recreation,
  };
}

function changesOf<V extends Version>(
  { active, accepted }: ReleaseState<V>,
  { latest, instances }: ReleaseContext<V>,
  hasUsers: boolean,
): AdmittedChanges {
  const names = hasUsers && active !== undefined ? latest.app.services.map(({ name }) => name) : [];
  const isOld = (name: string, revision: string | undefined): boolean => revision !== latest.templates[name];
  return {
    changed: names.filter((name) => isOld(name, active?.templates[name])),
    outdated: names.filter((name) =>
      instances.some((one) => one.service === name && isOld(name, one.template)),
    ),
    isAccepted: latest === accepted,
  };
}

function begunCanaries<V extends Version>(state: ReleaseState<V>, context: ReleaseContext<V>): Canaries {
  if (context.isRollback === true) return withdrawnCanaries(state, 'a rollback has replaced it', []);
  const { active, accepted, canaries = {} } = state;
  const { latest, instances, now, token } = context;
  const isNewVersion = (before: Service, after: Service): boolean =>
    // The users of a promoted canary have left the last known good version, so they must not be compared with it.
    (active === accepted || canaries[after.name]?.phase !== 'promoted') &&
    sourceOf(before, accepted) !== sourceOf(after, latest);
  return canariesAfter(canaries, { stable: accepted, next: latest, isNewVersion, instances, now, token });
}

/** Identifies a service's version. Unlike its revision, that stays the same when only a secret or an address changes. */
export function sourceOf(service: Service, version: Version | undefined): string {
  return JSON.stringify([service, version?.contract, version?.restarts?.[service.name] ?? 0]);
}

/** A promoted canary's old instances may be gone, so its users go back by an ordinary rolling update. */
function withdrawnCanaries(
  { canaries = {} }: ReleaseState<unknown>,
  reason: string,
  stuck: readonly string[],
): Canaries {
  return Object.fromEntries(
    Object.entries(canaries)
      .filter(([, { phase }]) => phase !== 'promoted')
      .map(([name, canary]) => [
        name,
        { ...withdrawn(canary, reason), ...(stuck.includes(name) && { hasFailed: true }) },
      ]),
  );
}
