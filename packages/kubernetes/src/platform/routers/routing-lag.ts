/**
 * Checks that users are really being served: every router must use the published structure and owner tables, and know
 * all ready instances. Pure.
 */
import type { InstanceObservation } from '@holdfast/engine/platform';
import type { RouterState } from './router-state.ts';
import type { OwnerTable } from '@holdfast/router/tables';
import { listeningServices, type Stateful } from '@holdfast/spec';
import type { ClusterResolvedApp } from '../objects/resolved-app.ts';
import { isConditionTrue, isOnUnreachableNode, type Pod } from '../observe/kinds.ts';

/** The configuration that every router must use. */
export interface ExpectedRouting {
  readonly structure: string;
  readonly services: Readonly<Record<string, ExpectedService>>;
}

export interface ExpectedService {
  /** The epoch of the published table. It is absent for a stateless service, and until a table exists. */
  readonly epoch?: number;
  /** The ids of the ready instances. */
  readonly instances: readonly string[];
}

export function expectedRouting(
  { app, structure, serving }: ClusterResolvedApp,
  tables: Readonly<Record<string, OwnerTable>>,
  instances: readonly InstanceObservation[],
): ExpectedRouting {
  if (serving?.idle !== undefined) return { structure, services: {} };
  const services = listeningServices(app).map(({ name, stateful }) => {
    const ready = instances.filter(({ service, state }) => service === name && state === 'ready');
    const epoch = stateful === undefined ? undefined : expectedEpoch(stateful, tables[name]);
    const about = { instances: ready.map(({ id }) => id).toSorted() };
    return [name, epoch === undefined ? about : { ...about, epoch }] as const;
  });
  return { structure, services: Object.fromEntries(services) };
}

/**
 * With handoff any table will do. Requests that are routed by an older one are forwarded, and the epoch keeps rising
 * while session replicas move.
 */
function expectedEpoch({ handoff }: Stateful, table: OwnerTable | undefined): number | undefined {
  return handoff && table !== undefined ? 1 : table?.epoch;
}

/**
 * Returns the routers that receive traffic.
 * @param silent the names of unreachable nodes
 */
export function servingRouters(pods: readonly Pod[], silent: ReadonlySet<string>): Pod[] {
  return pods.filter(
    (pod) =>
      pod.metadata.labels?.['app.kubernetes.io/name'] === 'router' &&
      pod.metadata.deletionTimestamp === undefined &&
      isConditionTrue(pod, 'Ready') &&
      !isOnUnreachableNode(pod, silent),
  );
}

/**
 * Describes how a router is behind, as a phrase that follows its name. Returns undefined if it is up to date.
 * @param state undefined if the router did not respond
 */
export function routingLag(state: RouterState | undefined, expected: ExpectedRouting): string | undefined {
  if (state === undefined)
    return 'has not answered the controller on port 8081, so it is unknown whether it has the current routes; the controller keeps asking';
  if (!state.ready) return 'does not serve yet';
  if (state.generation !== expected.structure) return 'has not loaded the current routes yet';
  const lacks = Object.entries(expected.services).map(([name, service]) =>
    serviceLag(name, state.services[name], service),
  );
  return lacks.find((lack) => lack !== undefined);
}

function serviceLag(
  name: string,
  known: RouterState['services'][string] | undefined,
  { epoch, instances }: ExpectedService,
): string | undefined {
  // A later epoch is fine, because it may have been published after this observation.
  if (epoch !== undefined && (known?.epoch ?? 0) < epoch)
    return `does not route by epoch ${epoch} of ${name} yet`;
  const usable = new Set((known?.servers ?? []).filter(({ up }) => up).map((server) => server.name));
  const missing = instances.find((instance) => !usable.has(instance));
  return missing === undefined ? undefined : `does not send requests to ${missing} yet`;
}
