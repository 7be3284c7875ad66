/**
 * Decides whether a database's servers may be changed to the desired set. The lease says which server has every
 * acknowledged write, and like the data it outlives the App. Pure.
 */
import type { DatabaseLease } from './lease.ts';

export interface ResizeFacts {
  /** The desired servers, in order. A single server has one entry. */
  readonly desired: readonly string[];
  /** What is running now: members of a multi-server database, a single server, or nothing. */
  readonly running: 'members' | 'alone' | 'none';
  /** The servers that exist, including terminating ones, and the current replica count of the workload. */
  readonly present: readonly string[];
  readonly replicas: number;
  readonly lease: DatabaseLease | undefined;
}

export interface ResizeDecision {
  /** The lease is stale and must be deleted first, because a single server has writes that it does not cover. */
  readonly isOutdated: boolean;
  /** Why the servers cannot be changed yet, and what to do. */
  readonly problem?: string;
  /** The server to switch over to before anything else changes. */
  readonly successor?: string;
}

const FINE: ResizeDecision = { isOutdated: false };

export function checkResize(facts: ResizeFacts): ResizeDecision {
  const { desired, running, lease } = facts;
  if (lease === undefined) return FINE;
  // Servers that were removed before their first start may have left a notice, which nobody else would clear.
  if (lease.epoch === 0) return { isOutdated: running === 'alone' && lease.blocked !== null };
  if (running === 'alone') return { isOutdated: true };
  const { primary } = lease;
  if (desired.length > 1 && (primary === null || desired.includes(primary))) return FINE;
  if (primary === null)
    return held(
      'it is not known which server has the latest data. Choose one: holdfast database switchover --to ID',
    );
  return fewerServers(desired[0] ?? '', primary, facts, lease);
}

/**
 * Handles a primary that is being removed or becomes a single server. While the members are blocked, a switchover
 * request would count as the operator's choice.
 */
function fewerServers(
  first: string,
  primary: string,
  facts: ResizeFacts,
  lease: DatabaseLease,
): ResizeDecision {
  if (primary === first && isLeftAlone(first, facts) && hasEveryWrite(lease)) return { isOutdated: true };
  if (lease.blocked !== null) return held(lease.blocked + wayBack(first, facts, lease));
  return primary === first
    ? becomesSingle(first, facts, lease)
    : primaryRemoved(first, primary, facts, lease);
}

/** The others were removed while it accepted writes. If it has lost quorum or restarted since, it waits for them in vain. */
function isLeftAlone(first: string, { running, present, replicas }: ResizeFacts): boolean {
  return running === 'members' && replicas <= 1 && present.every((id) => id === first);
}

/** Returns whether the primary's volume is enough. A single server refuses one that is empty, foreign or of an earlier epoch. */
function hasEveryWrite({ state, writers }: DatabaseLease): boolean {
  return state !== 'promoting' && writers === 'one';
}

function wayBack(first: string, facts: ResizeFacts, lease: DatabaseLease): string {
  return isLeftAlone(first, facts) ? `. To bring the removed servers back, set ${formerServers(lease)}` : '';
}

function formerServers({ topology }: DatabaseLease): string {
  return `topology: ${topology ?? 'replication'}, with as many instances as before`;
}

/** Handles a primary that is being removed. */
function primaryRemoved(
  first: string,
  primary: string,
  { running }: ResizeFacts,
  lease: DatabaseLease,
): ResizeDecision {
  if (running === 'none')
    return held(`${primary} has the latest data of the previous servers. Set ${formerServers(lease)}`);
  const decision = held(`switching over to ${first} from ${primary}, which is being removed`);
  return lease.wanted === null ? { ...decision, successor: first } : decision;
}

/**
 * Handles a primary that becomes a single server. All other members stop first, so that none of them can be promoted.
 */
function becomesSingle(
  first: string,
  { running, present, replicas }: ResizeFacts,
  { state }: DatabaseLease,
): ResizeDecision {
  if (running === 'none') return { isOutdated: true };
  if (state !== 'active') return held(`${first} does not accept writes yet`);
  if (replicas > 1) return FINE;
  const others = present.filter((id) => id !== first);
  return others.length === 0 ? { isOutdated: true } : held(`waiting for ${others.join(', ')} to stop`);
}

function held(problem: string): ResizeDecision {
  return { isOutdated: false, problem: `database: ${problem}` };
}
