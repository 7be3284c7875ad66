/**
 * Converts the routers into an observation. Routers watch instances and tables themselves, so the published state is
 * taken as the state that they use or are about to use. A router holds back a table until it knows all its owners.
 * Pure.
 */
import { defined } from '@holdfast/base';
import type { BackendObservation, InstanceObservation, RouterObservation } from '@holdfast/engine/platform';
import type { OwnerTable } from '@holdfast/router/tables';
import { listeningServices } from '@holdfast/spec';
import type { ClusterResolvedApp } from '../objects/resolved-app.ts';
import { publicUrl } from '../objects/router-ingress.ts';
import { componentState, type ComponentInput } from './component-state.ts';
import { time } from './kinds.ts';

export interface RouterObservationInput extends ComponentInput {
  readonly namespace: string;
  readonly active: ClusterResolvedApp;
  readonly tables: Readonly<Record<string, OwnerTable>>;
  /** The last reported epoch of each owner table. The replacement of a deleted table continues from there. */
  readonly lastEpochs: Readonly<Record<string, number>>;
  readonly instances: readonly InstanceObservation[];
}

export function observeRouter(input: RouterObservationInput): RouterObservation {
  const { namespace, active, deployment } = input;
  const backends = listeningServices(active.app).map(({ name, stateful }) => {
    const epoch = stateful === undefined ? undefined : epochOf(name, input);
    return [name, { servers: serversOf(name, input), ...defined({ epoch }) }] as const;
  });
  const about = {
    url: publicUrl(active.app, namespace),
    since: time(deployment?.metadata.creationTimestamp) ?? 0,
    backends: Object.fromEntries(backends),
  };
  const found = componentState('router', input);
  if (found.state === 'ready') return { ...about, ...found, structure: active.structure };
  return { ...about, ...found, ...(deployment === undefined && { state: 'absent' }) };
}

/**
 * The number of epochs to skip after a table is lost. Routers may be using a table that was published but never
 * reported in the status.
 */
const EPOCHS_TO_SKIP = 100;

function epochOf(service: string, { tables, lastEpochs }: RouterObservationInput): number | undefined {
  const reported = lastEpochs[service];
  return tables[service]?.epoch ?? (reported === undefined ? undefined : reported + EPOCHS_TO_SKIP);
}

function serversOf(service: string, { instances }: RouterObservationInput): BackendObservation['servers'] {
  return instances
    .filter((instance) => instance.service === service && instance.state !== 'starting')
    .map(({ id, host, port, state, users }) => ({
      name: id,
      host,
      port,
      up: state === 'ready',
      draining: state === 'leaving',
      requests: 0,
      ...defined({ pins: users }),
    }));
}
