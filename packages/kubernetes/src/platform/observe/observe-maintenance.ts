/** Asks the routers and the database's agents what may still write during maintenance. Nothing is asked at other times. */
import type { DatabaseMember, EventHoldObservation, OpenToUsers } from '@holdfast/engine/platform';
import { EVENT_HOLD_FILE, mustConfirm } from '@holdfast/mariadb-ha/settings';
import type { FetchAgentReport } from '../database/single-agents.ts';
import type { RouterStates } from '../routers/router-states.ts';
import { isOnUnreachableNode, type ConfigMap, type Pod } from './kinds.ts';

export interface MaintenanceInput {
  readonly pods: readonly Pod[];
  /** The names of unreachable nodes. */
  readonly silent: ReadonlySet<string>;
}

/**
 * A router that is not ready still has its connections. One that is shutting down lets its former workers serve kept-alive
 * connections, so only its end confirms anything.
 */
export function observeOpenToUsers(
  { pods, silent }: MaintenanceInput,
  structure: string,
  states: Pick<RouterStates, 'state'>,
): Promise<OpenToUsers[]> {
  const routers = pods.filter(
    (pod) =>
      pod.metadata.labels?.['app.kubernetes.io/name'] === 'router' &&
      isRunning(pod) &&
      !isOnUnreachableNode(pod, silent),
  );
  return Promise.all(
    routers.map(async (pod) => {
      const state = pod.metadata.deletionTimestamp === undefined ? await states.state(pod) : undefined;
      const open = state?.generation === structure ? state.openToUsers : undefined;
      return { router: `the router ${pod.metadata.name}`, open };
    }),
  );
}

/**
 * @param record the ConfigMap that the servers mount
 * @param ask undefined if the controller cannot reach pods
 */
export async function observeEventHold(
  { pods, silent }: MaintenanceInput,
  { record, members = [] }: { record: ConfigMap | undefined; members: readonly DatabaseMember[] | undefined },
  ask: FetchAgentReport | undefined,
): Promise<EventHoldObservation | undefined> {
  const hold = record?.data?.[EVENT_HOLD_FILE];
  if (hold === undefined) return undefined;
  const unconfirmed = members.filter(mustConfirm).map(async ({ id }) => {
    const pod = pods.find(({ metadata }) => metadata.name === id);
    if (pod === undefined || !isRunning(pod) || ask === undefined) return [];
    const report = isOnUnreachableNode(pod, silent) ? undefined : await ask(pod.status?.podIP ?? '');
    return report?.eventHold === hold ? [] : [id];
  });
  return { hold, unconfirmed: (await Promise.all(unconfirmed)).flat() };
}

function isRunning({ status }: Pod): boolean {
  return status?.containerStatuses?.some(({ state }) => state?.running !== undefined) === true;
}
