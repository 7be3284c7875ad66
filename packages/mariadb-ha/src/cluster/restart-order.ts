/** The order of a rolling restart of the database's servers, on a machine and on Kubernetes. Pure. */
import { topologyOf, type DatabaseLease } from './lease.ts';
import { mayDiffer } from '../verify/comparison-record.ts';

/** The warning about an outdated server on a machine. */
export const AWAITS_RESTART = 'it is waiting for its turn to restart';

export interface RestartCandidate {
  readonly id: string;
  readonly isReady: boolean;
  readonly isOutdated: boolean;
  /**
   * The primary does not know this member yet, and will not serve it data until the primary is restarted too. So the
   * rollout does not wait for it.
   */
  readonly isNew?: boolean;
}

/**
 * Returns the next server to restart. Servers restart one at a time, while all are healthy and a standby could take
 * over. The standby and the primary go last, and the primary only once the standby is known to have its values and no
 * migration command is running.
 *
 * An unready replica restarts at once, since the change may fix it. So does an unready primary that has no standby, and
 * a former single server, whose data the others are waiting for.
 * @param isComplete no member is missing
 */
export function nextToRestart(
  members: readonly RestartCandidate[],
  lease: DatabaseLease,
  isComplete = true,
): string | undefined {
  const { primary, standby, state } = lease;
  const outdated = members.filter(({ isOutdated }) => isOutdated);
  const useless = outdated.find(
    ({ id, isReady }) => !isReady && (id !== primary || mayRestartPrimary(lease)),
  );
  if (useless !== undefined) return useless.id;
  const areWell = isComplete && members.every(({ isReady, isNew = false }) => isReady || isNew);
  if (primary !== null && !(areWell && state === 'active' && standby !== null)) return undefined;
  return firstInTurn(outdated, lease);
}

/**
 * A Galera primary that has released the lease is outside the cluster, like an unready replica. Its agent may be
 * waiting for a server that was removed, and only a restart makes it forget that one.
 */
function mayRestartPrimary(lease: DatabaseLease): boolean {
  return lease.standby === null || (topologyOf(lease) === 'galera' && lease.state === 'released');
}

function firstInTurn(outdated: readonly RestartCandidate[], lease: DatabaseLease): string | undefined {
  const last = [lease.standby?.id, lease.primary];
  const [next] = outdated
    .map(({ id }) => id)
    .toSorted((one, other) => last.indexOf(one) - last.indexOf(other));
  return next === lease.primary && whyRestartWaits(lease) !== undefined ? undefined : next;
}

/** Returns why the primary must not be restarted yet, although all servers are healthy. */
export function whyRestartWaits(lease: DatabaseLease): string | undefined {
  const { primary, standby, migrating } = lease;
  if (migrating) return `the restart of ${primary ?? ''} waits until the command of migrations.run has ended`;
  return mayDiffer(lease, standby?.id)
    ? `the restart of ${primary ?? ''} waits until ${standby?.id ?? ''} has the same data`
    : undefined;
}
