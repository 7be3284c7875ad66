/**
 * Whether the servers of a database may become what the file wants. The lease says which of them has everything that was
 * acknowledged, and outlives the App as the data does. Pure.
 */
import type { Lease } from './lease.ts';

export interface LeaseFacts {
  /** The servers that are wanted, in their order; one for a single server. */
  readonly wanted: readonly string[];
  /** What there is now: servers that know each other, one that works alone, or none. */
  readonly running: 'members' | 'alone' | 'none';
  /** Servers that are there, those that are ending among them, and how many there are to be as it is now. */
  readonly present: readonly string[];
  readonly replicas: number;
  readonly lease: Lease | undefined;
}

export interface LeaseVerdict {
  /** It is of earlier days, and has to go first: a server that has worked alone since has more than it knows of. */
  readonly isOutdated: boolean;
  /** Why the servers stay as they are, and what to do. */
  readonly problem?: string;
  /** The server that has to take the writes before anything else changes. */
  readonly successor?: string;
}

const FINE: LeaseVerdict = { isOutdated: false };

export function leaseVerdict(facts: LeaseFacts): LeaseVerdict {
  const { wanted, running, lease } = facts;
  if (lease === undefined || lease.epoch === 0) return FINE;
  if (running === 'alone') return { isOutdated: true };
  const { primary } = lease;
  if (wanted.length > 1 && (primary === null || wanted.includes(primary))) return FINE;
  if (primary === null)
    return held(
      'it is not known which server has the latest data. Name it: holdfast database switchover --to ID',
    );
  return fewerServers(wanted[0] ?? '', primary, facts, lease);
}

/** The primary is to go, or to go on alone. While the members are blocked, a request in the lease would count as the operator's choice. */
function fewerServers(first: string, primary: string, facts: LeaseFacts, lease: Lease): LeaseVerdict {
  if (lease.blocked !== null) return held(lease.blocked);
  return primary === first ? goesAlone(first, facts, lease) : followed(first, primary, facts, lease);
}

/** Whoever takes the writes is to go. */
function followed(
  first: string,
  primary: string,
  { running }: LeaseFacts,
  { topology, wanted }: Lease,
): LeaseVerdict {
  if (running === 'none')
    return held(
      `${primary} has the latest data of the servers that were here. ` +
        `Write topology: ${topology ?? 'replication'}, and as many instances as there were`,
    );
  const verdict = held(`${first} takes over the writes of ${primary}, which is to go`);
  return wanted === null ? { ...verdict, successor: first } : verdict;
}

/** All others end first, so that nobody else can take writes any more. */
function goesAlone(
  first: string,
  { running, present, replicas }: LeaseFacts,
  { state }: Lease,
): LeaseVerdict {
  if (running === 'none') return { isOutdated: true };
  if (state !== 'active') return held(`${first} does not take writes yet`);
  if (replicas > 1) return FINE;
  const others = present.filter((id) => id !== first);
  return others.length === 0 ? { isOutdated: true } : held(`${others.join(', ')} ends first`);
}

function held(problem: string): LeaseVerdict {
  return { isOutdated: false, problem: `database: ${problem}` };
}
