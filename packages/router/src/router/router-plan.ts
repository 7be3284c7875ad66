/**
 * Compares a backend's desired servers with those in HAProxy, and plans the changes. A machine derives the desired
 * servers from its process records, and Kubernetes from its endpoints. Pure.
 */
import { byCode } from '@holdfast/base/text';
import { isBalanced, keepsUsers, type BackendSpec, type ServerSpec } from './config/router-spec.ts';
import { MOST_VERSIONS, type ServiceVersions } from './config/skew-protection.ts';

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
  /** Such servers are never put into drain, because the owner table and the sticky sessions decide who reaches them. */
  readonly keepsUsers: boolean;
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
  keepsUsers: staysOpen,
  isSame,
}: ComparedBackend<Desired, Present>): ServerPlan<Desired, Present> {
  const changes = latest.flatMap((server) => {
    const existing = present.find(({ name }) => name === server.name);
    if (existing !== undefined && !isSame(server, existing)) return [];
    const kind = changeOf(server, existing, staysOpen);
    return kind === undefined ? [] : [{ kind, server }];
  });
  const isDesired = (existing: Present): boolean =>
    latest.some((server) => server.name === existing.name && isSame(server, existing));
  return { changes, removals: present.filter((existing) => !isDesired(existing)) };
}

function changeOf(
  server: DesiredBackendServer,
  existing: PresentServer | undefined,
  staysOpen: boolean,
): 'add' | 'drain' | 'undrain' | undefined {
  if (server.state === 'unchanged') return undefined;
  if (server.state === 'drain' && !staysOpen) return existing?.draining === false ? 'drain' : undefined;
  if (existing === undefined || !hasSameAddress(server, existing)) return 'add';
  return existing.draining ? 'undrain' : undefined;
}

export function hasSameAddress(server: DesiredBackendServer, existing: PresentServer): boolean {
  return server.host === existing.host && server.port === existing.port;
}

/** What the platform knows of an instance. */
export interface RoutedInstance {
  readonly name: string;
  readonly state: 'ready' | 'unready' | 'leaving';
}

interface Backend extends Pick<BackendSpec, 'service' | 'split'> {
  readonly stateful?: BackendSpec['stateful'] | undefined;
}

/**
 * Returns the state of an instance's server. An unready instance gets requests only while none is ready. Its check may be wrong,
 * or fail everywhere for a common cause, and then its own responses are better than none.
 */
export function serverStateOf(
  { state }: RoutedInstance,
  all: readonly RoutedInstance[],
  backend: Backend,
): ServerSpec['state'] {
  if (state !== 'unready') return state === 'leaving' ? 'drain' : 'ready';
  const hasStandIn = all.some((other) => other.state === 'ready' && isBalanced(backend, other.name));
  return hasStandIn && !keepsUsers(backend) ? 'drain' : 'ready';
}

const PREFERRED_STATES: readonly RoutedInstance['state'][] = ['ready', 'leaving', 'unready'];

/**
 * Returns the instances that are asked for missing assets. A canary without users is not asked, so nobody sees its files early.
 * @param instancesOf returns those that have a server in the router
 */
export function versionsOf(
  backends: readonly Backend[],
  instancesOf: (service: string) => readonly (RoutedInstance & { readonly revision: string })[],
): ServiceVersions {
  const entries = backends.flatMap(({ service, split }) => {
    const rank = ({ state }: RoutedInstance): number => PREFERRED_STATES.indexOf(state);
    const sorted = instancesOf(service).toSorted((a, b) => rank(a) - rank(b) || byCode(a.name, b.name));
    const firsts = sorted.filter((one) => one === sorted.find(({ revision }) => revision === one.revision));
    const names = firsts.slice(0, MOST_VERSIONS).map(({ name }) => name);
    return names.length < 2 || split?.canary?.share === 0 ? [] : [[service, names.toSorted()] as const];
  });
  return Object.fromEntries(entries);
}
