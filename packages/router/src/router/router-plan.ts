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

export interface ComparedBackend<Desired, Present> {
  readonly latest: readonly Desired[];
  readonly present: readonly Present[];
  /**
   * A stateful service's servers are never put into drain, because the owner table and the sticky sessions decide who
   * reaches them.
   */
  readonly isStateful: boolean;
  /** Returns whether two servers with the same name are the same process. */
  readonly isSame: (desired: Desired, present: Present) => boolean;
}

export interface ServerPlan<Desired, Present> {
  /** `add` also updates the address of an existing server. */
  readonly changes: readonly { readonly kind: 'add' | 'drain' | 'undrain'; readonly server: Desired }[];
  readonly removals: readonly Present[];
}

/** If a different process now has a server's name, the server is removed. A later plan adds the new one. */
export function planServers<Desired extends DesiredBackendServer, Present extends PresentServer>({
  latest,
  present,
  isStateful,
  isSame,
}: ComparedBackend<Desired, Present>): ServerPlan<Desired, Present> {
  const changes = latest.flatMap((server) => {
    const existing = present.find(({ name }) => name === server.name);
    if (existing !== undefined && !isSame(server, existing)) return [];
    const kind = changeOf(server, existing, isStateful);
    return kind === undefined ? [] : [{ kind, server }];
  });
  const isDesired = (existing: Present): boolean =>
    latest.some((server) => server.name === existing.name && isSame(server, existing));
  return { changes, removals: present.filter((existing) => !isDesired(existing)) };
}

function changeOf(
  server: DesiredBackendServer,
  existing: PresentServer | undefined,
  isStateful: boolean,
): 'add' | 'drain' | 'undrain' | undefined {
  if (server.state === 'unchanged') return undefined;
  if (server.state === 'drain' && !isStateful) return existing?.draining === false ? 'drain' : undefined;
  if (existing === undefined || !hasSameAddress(server, existing)) return 'add';
  return existing.draining ? 'undrain' : undefined;
}

export function hasSameAddress(server: DesiredBackendServer, existing: PresentServer): boolean {
  return server.host === existing.host && server.port === existing.port;
}
