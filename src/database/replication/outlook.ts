/** What would happen if the server that takes writes ended now, in a sentence. Pure. */
import type { Lease } from './lease.ts';

export interface Outlook {
  readonly sentence: string;
  /** Another server would go on within seconds, with every acknowledged write. */
  readonly isSafe: boolean;
}

export function outlook(topology: string, lease: Lease | undefined): Outlook {
  if (topology === 'external')
    return { sentence: 'The server is your own: what happens when it fails is up to it.', isSafe: true };
  if (lease === undefined)
    return {
      sentence: 'There is one server: if it fails, everybody waits until it has been started again.',
      isSafe: false,
    };
  const { primary, standby, state, alone } = lease;
  if (primary === null)
    return {
      sentence: 'Nobody takes writes: it is not known yet which server has all that were acknowledged.',
      isSafe: false,
    };
  if (state !== 'active')
    return { sentence: 'Nobody takes writes just now: another server is about to take over.', isSafe: false };
  if (alone)
    return {
      sentence: `No replica acknowledges writes: they are made at ${primary} alone. If it failed now, writes would wait until it is back.`,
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
  return {
    sentence: `If ${primary} failed now, ${standby.id} would take over: it has every write that was acknowledged.`,
    isSafe: true,
  };
}
