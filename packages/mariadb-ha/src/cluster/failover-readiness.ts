/** Failover readiness: describes what would happen if the primary failed now. Pure. */
import type { DatabaseLease } from './lease.ts';
import { backoffNote, DEFAULT_TIMEOUT } from './timeouts.ts';
import { differs, isUnverified } from '../verify/comparison-record.ts';

export interface FailoverReadiness {
  readonly sentence: string;
  /** Another server would take over within seconds, with every acknowledged write. */
  readonly isSafe: boolean;
  /** The minimum duration of a failover from an unresponsive primary. Undefined if no server could take over. */
  readonly failoverSeconds?: number;
  /** It is set if the primary has failed already, and is then the same as `sentence`. */
  readonly outage?: string;
}

/** A failover counts as slow if it exceeds the configured timeout by more than this many seconds. */
const MOST_EXTRA = 10;
/** The new primary claims the lease, and then announces that it is open. */
const FAILOVER_WRITES = 2;

/** @param lag the standby's lag in seconds, if the caller has a more recent value than the lease */
export function failoverReadiness(
  topology: string,
  lease: DatabaseLease | undefined,
  lag?: number,
): FailoverReadiness {
  if (topology === 'external')
    return { sentence: 'The database is external: Holdfast does not manage its failover.', isSafe: true };
  if (lease === undefined)
    return {
      sentence: 'There is one server: if it fails, the database is unavailable until it has restarted.',
      isSafe: false,
    };
  return ofMembers(topology, lease, lag ?? lease.lag);
}

function ofMembers(topology: string, lease: DatabaseLease, lag: number): FailoverReadiness {
  const { primary, standby, state, alone, blocked } = lease;
  if (blocked !== null) return { sentence: `No server accepts writes. ${blocked}`, isSafe: false };
  if (primary === null)
    return {
      sentence: 'No server accepts writes: it is not known yet which one has every acknowledged write.',
      isSafe: false,
    };
  if (state !== 'active')
    return {
      sentence:
        lease.writers === 'all'
          ? 'There is no primary for migrations and events right now: a failover or switchover is in progress.'
          : 'No server accepts writes right now: a failover or switchover is in progress.',
      isSafe: false,
    };
  if (alone)
    return {
      sentence: `No replica acknowledges writes: they are stored only on ${primary}. If it failed now, writes would wait until it is back.`,
      isSafe: false,
    };
  if (standby === null) {
    const now =
      topology === 'replication' ? 'There is no standby: each write waits until a replica has it. ' : '';
    return {
      sentence: `${now}If ${primary} failed now, writes would wait until it is back: no other server has all of them yet.`,
      isSafe: false,
    };
  }
  return withStandby(lease, { primary, standby: standby.id }, lag);
}

function withStandby(
  lease: DatabaseLease,
  { primary, standby }: Record<'primary' | 'standby', string>,
  lag: number,
): FailoverReadiness {
  if (differs(lease, standby))
    return {
      sentence: `If ${primary} failed now, writes would wait until it is back: the data of ${standby} differs.`,
      isSafe: false,
    };
  const doubt = isUnverified(lease, standby) ? ', unless a schema change has given it other values' : '';
  const takesOver = `If ${primary} failed now, ${standby} would take over${doubt}: it has every write that was acknowledged.`;
  const shared = lease.writers === 'all' ? 'Every synced server accepts writes. ' : '';
  return withFailoverTime(shared + takesOver, lease, lag);
}

function withFailoverTime(takesOver: string, { timeouts }: DatabaseLease, lag: number): FailoverReadiness {
  const { base = DEFAULT_TIMEOUT, current = base, write = 0 } = timeouts ?? {};
  const failoverSeconds = Math.ceil((current + FAILOVER_WRITES * write) / 1_000) + lag;
  const isSafe = failoverSeconds <= base / 1_000 + MOST_EXTRA;
  const sentences = [
    takesOver,
    isSafe
      ? `A failover would take about ${failoverSeconds} s.`
      : `A failover would be slow, and take at least ${failoverSeconds} s.`,
    lag > MOST_EXTRA / 2 && `The standby is ${lag} s behind in applying them.`,
    backoffNote(timeouts),
    write > 0 && `Each write of the lease takes ${write / 1_000} s.`,
  ];
  return { sentence: sentences.filter((one) => typeof one === 'string').join(' '), isSafe, failoverSeconds };
}
