/**
 * Galera counts a crashed server towards the quorum until it has evicted it. If a second of three servers leaves before
 * then, even cleanly, the third is left without quorum.
 */
import { pollUntil } from '@holdfast/base';
import type { MemberState, RunningServer } from '../cluster/member.ts';
import type { GaleraDependencies } from './dependencies.ts';
import { readWsrepStatus } from './wsrep-status.ts';

/** All values are in ms. The longest wait leaves most of the shutdown timeout to the server. */
const TIMING = { poll: 100, longest: 20_000 } as const;
/** An eviction takes at most the inactive and the install timeout, which add up to this many failover timeouts. */
const EVICTION_TIMEOUTS = 3;

/**
 * Returns whether the servers that still run would lose quorum if this one left now.
 * @param size the number of servers in the component, including this one
 */
export function leavingCostsQuorum(size: number, others: readonly (MemberState | undefined)[]): boolean {
  const running = others.filter((state) => state?.life !== undefined && state.galera?.runs === true).length;
  return running > 0 && running <= (size - 1) / 2;
}

/** The wait is limited, because a server whose agent does not respond may be alive, and is then never evicted. */
export async function untilSafeToLeave(deps: GaleraDependencies, { session }: RunningServer): Promise<void> {
  const { others, fetchState, keeper, clock, log } = deps;
  const isSafe = async (): Promise<boolean> => {
    const { isPart, size } = await readWsrepStatus(session);
    return !isPart || !leavingCostsQuorum(size, await Promise.all(others.map(fetchState)));
  };
  if (await isSafe()) return;
  log('waits for Galera to evict a missing server, so that the others keep quorum');
  const deadline = clock() + Math.min(EVICTION_TIMEOUTS * keeper.timeout, TIMING.longest);
  await pollUntil(async () => clock() >= deadline || isSafe(), { interval: TIMING.poll });
}
