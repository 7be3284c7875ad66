/**
 * The stored state of a release without overlap, and how the steps of a release change it. Pure.
 *
 * ```text
 * admit ─▶ closed: the routers hold its requests ▶ all old instances stop ▶ the new ones start ─▶ open ─▶ accept
 *             ▲                                                                                    │
 *             └───────────────────────────────── roll-back ────────────────────────────────────────┘
 * ```
 *
 * Only whether a service is closed is stored. The rest follows from its instances.
 */

/** Each request is an id, so that it takes effect once, however long it stays stored. */
export interface RecreateRequests {
  /** For the desired version. */
  readonly release?: string | undefined;
  /** For the last restart of each service. */
  readonly restarts?: Readonly<Record<string, string>> | undefined;
}

export interface Recreation {
  /** The services whose versions must not overlap, until the release is accepted or its rollback is complete. */
  readonly services: readonly string[];
  /** Those among them that take no requests yet. */
  readonly closed: readonly string[];
  /** The requests that have taken effect. */
  readonly taken: RecreateRequests;
  /** No release has succeeded under the request yet, so it also holds for a corrected version. */
  readonly isPending?: boolean;
}

const NONE: Recreation = { services: [], closed: [], taken: {} };

interface Requested {
  readonly recreation?: Recreation | undefined;
  readonly recreateRequests?: RecreateRequests | undefined;
}

export function hasNewRecreateRequest({
  recreation,
  recreateRequests: { release } = {},
}: Requested): boolean {
  return release !== undefined && release !== recreation?.taken.release;
}

/** Returns the services whose restart without overlap has not begun. */
export function requestedRestarts({ recreation, recreateRequests }: Requested): string[] {
  return Object.entries(recreateRequests?.restarts ?? {})
    .filter(([service, id]) => id !== recreation?.taken.restarts?.[service])
    .map(([service]) => service);
}

export interface AdmittedChanges {
  /** The services whose revision differs from the version that was active. */
  readonly changed: readonly string[];
  /** The services that have instances of another revision, which an earlier release may have left. */
  readonly outdated: readonly string[];
  /** The version is the last known good one, so no step will accept it. */
  readonly isAccepted: boolean;
}

/** A release that replaces an unfinished one has no overlap either, because that one's instances may still run. */
export function afterAdmit(state: Requested, changes: AdmittedChanges): Recreation | undefined {
  const { recreation, recreateRequests: { release } = {} } = state;
  const before = recreation ?? NONE;
  if (hasNewRecreateRequest(state)) {
    const taken = { ...before.taken, release };
    return withClosed({ ...before, taken, isPending: !changes.isAccepted }, [
      ...changes.changed,
      ...changes.outdated,
    ]);
  }
  const isRetry = release !== undefined && before.isPending === true;
  return isRetry || before.services.length > 0 ? withClosed(before, changes.changed) : recreation;
}

/** @param closed whether the service has instances to replace */
export function afterRestart(state: Requested, service: string, closed: boolean): Recreation {
  const before = state.recreation ?? NONE;
  const restarts = { ...before.taken.restarts, [service]: state.recreateRequests?.restarts?.[service] ?? '' };
  return withClosed({ ...before, taken: { ...before.taken, restarts } }, closed ? [service] : []);
}

/** @param isOnTrial the release may still be rolled back, which must have no overlap either */
export function afterOpening(before: Recreation, opened: readonly string[], isOnTrial: boolean): Recreation {
  const closed = before.closed.filter((name) => !opened.includes(name));
  return { ...before, closed, services: isOnTrial ? before.services : closed };
}

export function afterAccept(before: Recreation | undefined): Recreation | undefined {
  return before && { ...NONE, taken: before.taken };
}

export function afterRollBack(before: Recreation | undefined): Recreation | undefined {
  return before && withClosed(before, before.services);
}

function withClosed(before: Recreation, names: readonly string[]): Recreation {
  const joined = (known: readonly string[]): string[] => [...new Set([...known, ...names])].toSorted();
  return { ...before, services: joined(before.services), closed: joined(before.closed) };
}
