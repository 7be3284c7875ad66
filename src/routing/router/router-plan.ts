/**
 * Compares a backend's desired servers with those in HAProxy, and plans the changes. A machine derives the desired
 * servers from its process records, and Kubernetes from its endpoints. Pure.
 */
import type { ServerSpec } from './config/router-spec.ts';

export interface DesiredBackendServer extends Pick<ServerSpec, 'name' | 'host' | 'port'> {
  /** `unchanged` leaves an existing server as it is, and does not add a missing one. */
  readonly state: ServerSpec['state'] | 'unchanged';
}

export interface PresentServer extends Pick<ServerSpec, 'name' | 'host' | 'port'> {
  /** Whether it gets no new requests. This is also true of a server that was only partly added. */
  readonly draining: boolean;
}

export interface ComparedBackend<Wanted, Present> {
  readonly wanted: readonly Wanted[];
  readonly present: readonly Present[];
  /**
   * A stateful service's servers are never put into drain, because the owner table and the sticky sessions decide who
   * reaches them.
   */
  readonly isStateful: boolean;
  /** Returns whether two servers with the same name are the same process. */
  readonly isSame: (wanted: Wanted, present: Present) => boolean;
}

export interface ServerPlan<Wanted, Present> {
  /** `add` also updates the address of an existing server. */
  readonly changes: readonly { readonly kind: 'add' | 'drain' | 'undrain'; readonly server: Wanted }[];
  readonly removals: readonly Present[];
}

/** If a different process now has a server's name, the server is removed. A later plan adds the new one. */
export function planServers<Wanted extends DesiredBackendServer, Present extends PresentServer>({
  wanted,
  present,
  isStateful,
  isSame,
}: ComparedBackend<Wanted, Present>): ServerPlan<Wanted, Present> {
  const changes = wanted.flatMap((server) => {
    const place = present.find(({ name }) => name === server.name);
    if (place !== undefined && !isSame(server, place)) return [];
    const kind = changeOf(server, place, isStateful);
    return kind === undefined ? [] : [{ kind, server }];
  });
  const isWanted = (place: Present): boolean =>
    wanted.some((server) => server.name === place.name && isSame(server, place));
  return { changes, removals: present.filter((place) => !isWanted(place)) };
}

function changeOf(
  server: DesiredBackendServer,
  place: PresentServer | undefined,
  isStateful: boolean,
): 'add' | 'drain' | 'undrain' | undefined {
  if (server.state === 'unchanged') return undefined;
  if (server.state === 'drain' && !isStateful) return place?.draining === false ? 'drain' : undefined;
  if (place === undefined || !hasSameAddress(server, place)) return 'add';
  return place.draining ? 'undrain' : undefined;
}

export function hasSameAddress(server: DesiredBackendServer, place: PresentServer): boolean {
  return server.host === place.host && server.port === place.port;
}
