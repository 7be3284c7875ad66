/**
 * Tracks a router's endpoints over time. An endpoint that disappears without having terminated is kept for a while, and
 * one that was given up stays given up.
 *
 * Invariant: an instance loses its users exactly when it is given up or its endpoint is dropped. It is given up in
 * three cases:
 * - Its drain time is over, as this router or a peer was told, or its version has failed, and the table no longer includes it.
 * - It is terminating and not ready, and HAProxy's checks find it down.
 * - It has disappeared, is down, and no table includes it.
 */
import type { ObservedBackend } from '@holdfast/router/runtime';
import { serverId, type RunningRouter } from './router-steps.ts';
import type { Endpoint, TrackedView, RouterView } from './router-view.ts';
import { TableTracker } from './table-tracker.ts';

/** How long an endpoint that disappeared without terminating keeps its server, in ms. */
export const VANISHED_GRACE_MS = 5_000;
/** How long stick-table entries for a removed instance are ignored, in ms. Peers may replicate them for that long. */
const FREED_REMEMBERED = 30_000;
/** How long a release lasts for an instance that is not yet seen terminating, in ms. */
const RELEASE_HOLDS = 10_000;

interface TrackedEndpoint {
  readonly service: string;
  endpoint: Endpoint;
  /** Whether the table includes it, so that its users have nowhere else to go yet. */
  isOwner: boolean;
  /** Undefined while it is in an EndpointSlice. */
  vanishedAt: number | undefined;
  givenUp: boolean;
  /** Until this time its users count as released, even if it is not seen terminating. */
  releasedUntil: number;
  /** Whether this router announces the release to its peers. */
  announced: boolean;
}

/** The part of HAProxy's state that the tracker needs. */
export type HaproxyFacts = Pick<RunningRouter, 'backends' | 'released'>;

interface Freed {
  readonly service: string;
  readonly id: number;
  readonly until: number;
}

/** All times are in ms on a monotonic clock. */
export class EndpointTracker {
  readonly #known = new Map<string, TrackedEndpoint>();
  #freed: readonly Freed[] = [];
  readonly #tables = new TableTracker();

  /** Records that an instance's drain time is over. Its users follow the table as soon as that names another owner. */
  release(service: string, name: string, now: number): void {
    for (const known of this.#known.values()) {
      const isMeant = known.service === service && known.endpoint.name === name;
      if (!isMeant) continue;
      known.announced = true;
      markReleased(known, now);
    }
  }

  /** Returns whether the instance's users are currently released. */
  hasReleased(service: string, name: string, now: number): boolean {
    return this.#of(service).some((known) => known.endpoint.name === name && isLost(known, now));
  }

  /** Records the current view, and returns it with the tracked state applied. */
  recall(view: RouterView, { backends, released }: HaproxyFacts, now: number): TrackedView {
    this.#record(view, now);
    this.#recordOwners(view);
    this.#applyPeerReleases(released, now);
    for (const { service, split } of view.structure.backends)
      for (const name of split?.rejected ?? []) this.release(service, name, now);
    this.#giveUpDead(backends, now);
    this.#freed = this.#freed.filter(({ until }) => until > now);
    return {
      ...view,
      endpoints: new Map(view.structure.backends.map(({ service }) => [service, this.#usable(service, now)])),
      freed: new Map(view.structure.backends.map(({ service }) => [service, this.#freedOf(service, now)])),
      released: this.#released(now),
      ...this.#tables.recall(view.tables, backends, now),
      isUnsettled: [...this.#known.values()].some(({ vanishedAt }) => vanishedAt !== undefined),
    };
  }

  #record({ endpoints }: RouterView, now: number): void {
    const listed = [...endpoints].flatMap(([service, found]) =>
      found.map((endpoint) => ({ service, endpoint })),
    );
    const keys = new Set(listed.map(({ service, endpoint }) => keyOf(service, endpoint)));
    for (const [key, known] of this.#known) {
      if (keys.has(key)) continue;
      known.vanishedAt ??= now;
      const isReplaced = listed.some((next) => replaces(next, known));
      if (isReplaced || !endpoints.has(known.service) || isOver(known, now)) this.#forget(key, known, now);
    }
    for (const { service, endpoint } of listed) {
      const before = this.#known.get(keyOf(service, endpoint)) ?? NEVER_SEEN;
      this.#known.set(keyOf(service, endpoint), { ...before, service, endpoint, vanishedAt: undefined });
    }
  }

  #recordOwners({ tables }: RouterView): void {
    for (const known of this.#known.values())
      known.isOwner = tables.get(known.service)?.owners.includes(known.endpoint.name) === true;
  }

  #forget(key: string, { service, endpoint }: TrackedEndpoint, now: number): void {
    this.#known.delete(key);
    this.#freed = [...this.#freed, { service, id: serverId(endpoint.uid), until: now + FREED_REMEMBERED }];
  }

  /**
   * Applies the releases that peers have announced. An instance that is not seen terminating is only released once,
   * because it may come back.
   */
  #applyPeerReleases(released: ReadonlySet<number>, now: number): void {
    for (const known of this.#known.values()) {
      if (!released.has(serverId(known.endpoint.uid))) continue;
      const isNews = known.releasedUntil === NEVER_SEEN.releasedUntil;
      if (isNews || known.endpoint.terminating) markReleased(known, now);
    }
  }

  #giveUpDead(backends: HaproxyFacts['backends'], now: number): void {
    for (const known of this.#known.values()) {
      const { terminating, serving } = known.endpoint;
      const hasGone = terminating ? !serving : known.vanishedAt !== undefined && !known.isOwner;
      known.givenUp ||= hasGone && isDown(known, backends[known.service]);
      known.givenUp ||= terminating && isReleased(known, now);
    }
  }

  #released(now: number): Set<number> {
    const here = [...this.#known.values()].filter((known) => known.announced && isLost(known, now));
    return new Set(here.map(({ endpoint }) => serverId(endpoint.uid)));
  }

  #of(service: string): TrackedEndpoint[] {
    return [...this.#known.values()].filter((known) => known.service === service);
  }

  #usable(service: string, now: number): Endpoint[] {
    return this.#of(service)
      .filter((known) => !isLost(known, now))
      .map(({ endpoint }) => endpoint);
  }

  #freedOf(service: string, now: number): Set<number> {
    const lost = this.#of(service).filter((known) => isLost(known, now));
    const gone = this.#freed.filter((freed) => freed.service === service);
    return new Set([...lost.map(({ endpoint }) => serverId(endpoint.uid)), ...gone.map(({ id }) => id)]);
  }
}

const NEVER_SEEN = {
  isOwner: false,
  givenUp: false,
  releasedUntil: Number.NEGATIVE_INFINITY,
  announced: false,
};

const keyOf = (service: string, { uid }: Endpoint): string => `${service}/${uid}`;

const isReleased = ({ isOwner, releasedUntil }: TrackedEndpoint, now: number): boolean =>
  !isOwner && releasedUntil > now;

const isLost = (known: TrackedEndpoint, now: number): boolean => known.givenUp || isReleased(known, now);

function markReleased(known: TrackedEndpoint, now: number): void {
  known.releasedUntil = now + RELEASE_HOLDS;
  known.givenUp ||= known.endpoint.terminating && !known.isOwner;
}

/** An endpoint that was terminating is gone for good when it disappears. */
function isOver(known: TrackedEndpoint, now: number): boolean {
  const { endpoint, vanishedAt = now } = known;
  return endpoint.terminating || isLost(known, now) || now - vanishedAt >= VANISHED_GRACE_MS;
}

/** Another pod with the same name or address proves that a pod that disappeared is gone. */
function replaces(
  next: { service: string; endpoint: Endpoint },
  { service, endpoint }: TrackedEndpoint,
): boolean {
  const { name, host, port } = next.endpoint;
  return (
    (next.service === service && name === endpoint.name) || (host === endpoint.host && port === endpoint.port)
  );
}

function isDown({ endpoint }: TrackedEndpoint, backend: ObservedBackend | undefined): boolean {
  const id = serverId(endpoint.uid);
  return (
    backend?.servers.some((server) => server.id === id && server.admin !== 'maint' && !server.up) === true
  );
}
