/**
 * Compares the servers that a backend should have with those that HAProxy has, and says what to change. Pure.
 * A platform says which servers are wanted: a machine by its process records, a cluster by its endpoints.
 */
import type { ServerSpec } from './config/router-spec.ts';

export interface WantedServer extends Pick<ServerSpec, 'name' | 'host' | 'port'> {
  /** `unchanged`: HAProxy keeps the server as it is, and does not add it. */
  readonly state: ServerSpec['state'] | 'unchanged';
}

export interface PresentServer extends Pick<ServerSpec, 'name' | 'host' | 'port'> {
  /** It gets no new requests. So does a server that was only half added. */
  readonly draining: boolean;
}

export interface ComparedBackend<Wanted, Present> {
  readonly wanted: readonly Wanted[];
  readonly present: readonly Present[];
  /** The servers of a stateful service are never drained: the owner table and the pins decide who comes to them. */
  readonly isStateful: boolean;
  /** Whether two servers of the same name are the same process. */
  readonly isSame: (wanted: Wanted, present: Present) => boolean;
}

export interface ServerPlan<Wanted, Present> {
  /** `add` also gives a server that is present its new address. */
  readonly changes: readonly { readonly kind: 'add' | 'drain' | 'undrain'; readonly server: Wanted }[];
  readonly removals: readonly Present[];
}

/** When another process has the name of a server, the server is removed. A later plan adds the new one. */
export function planServers<Wanted extends WantedServer, Present extends PresentServer>({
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
  server: WantedServer,
  place: PresentServer | undefined,
  isStateful: boolean,
): 'add' | 'drain' | 'undrain' | undefined {
  if (server.state === 'unchanged') return undefined;
  if (server.state === 'drain' && !isStateful) return place?.draining === false ? 'drain' : undefined;
  if (place === undefined || !hasSameAddress(server, place)) return 'add';
  return place.draining ? 'undrain' : undefined;
}

export function hasSameAddress(server: WantedServer, place: PresentServer): boolean {
  return server.host === place.host && server.port === place.port;
}
