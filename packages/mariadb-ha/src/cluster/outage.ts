/** Says why a database with several servers accepts no writes: what has happened to its primary, and who can take over. Pure. */
import { firstLine } from '@holdfast/base/text';
import { topologyOf, type DatabaseLease } from './lease.ts';

interface Member {
  readonly id: string;
  readonly role: string;
  readonly state: string;
  readonly problem?: string;
}

/** Returns undefined while the primary serves, during an ordinary start, and if the lease itself has the reason. */
export function outageText(lease: DatabaseLease, members: readonly Member[]): string | undefined {
  const primary = members.find(({ id }) => id === lease.primary);
  if (primary === undefined || lease.blocked !== null) return undefined;
  if (primary.state === 'ready' && (primary.role === 'primary' || members.every(isWell))) return undefined;
  if (members.every(({ state, problem }) => ['absent', 'starting'].includes(state) && problem === undefined))
    return undefined;
  return `${causeText(primary)} ${successorText(lease, primary, members)}`;
}

function causeText(primary: Member): string {
  if (primary.state !== 'ready') return `The primary ${primary.id} is down: ${conditionOf(primary)}.`;
  return primary.problem === undefined
    ? `${primary.id} has stopped being the primary, and runs as a replica.`
    : `The primary ${primary.id} runs only as a replica: ${conditionOf(primary)}.`;
}

function successorText(lease: DatabaseLease, primary: Member, members: readonly Member[]): string {
  const standby = members.find(({ id }) => id === lease.standby?.id);
  if (topologyOf(lease) === 'galera') {
    const ready = members.filter((member) => member !== primary && member.state === 'ready');
    return ready.length === 0
      ? 'No other server can take over, because none is in sync with a majority.'
      : `${(ready.find((member) => member === standby) ?? ready[0])?.id} can take over.`;
  }
  if (standby === undefined)
    return 'No other server can take over, because none is known to have every acknowledged write.';
  return standby.state === 'ready'
    ? `The standby ${standby.id} has every acknowledged write, and can take over.`
    : `Only the standby ${standby.id} could take over, but it is down: ${conditionOf(standby)}.`;
}

function isWell({ state }: Member): boolean {
  return state === 'ready';
}

function conditionOf({ state, problem }: Member): string {
  return firstLine(
    problem ?? (state === 'unready' ? 'its server does not respond' : `it is ${state}`),
  ).replace(/\.$/, '');
}
