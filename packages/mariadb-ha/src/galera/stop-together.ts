/**
 * Orders the members that stop at the same time, as all do for `down`. A server that left while another still wrote would lack the last
 * transactions, and the next start would then depend on one disk. So all stop writing, and each applies everything before it leaves.
 */
import { pollUntil } from '@holdfast/base';
import type { MemberState } from '../cluster/member.ts';
import type { GaleraDependencies } from './dependencies.ts';

/** All values are in ms. The waits leave most of the shutdown timeout to the server. */
const TIMING = { poll: 50, longest: 10_000 } as const;

/** Returns once the server has applied all of the cluster's writes, and succeeds only in the primary component. */
export const CATCH_UP = 'SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1';

/** Returns whether the cluster goes on, or may do so. `size` is the number of its servers, including this one. */
export function anotherStays(size: number, others: readonly (MemberState | undefined)[]): boolean {
  return (
    others.filter((state) => state?.isStopping === true && state.galera?.runs === true).length < size - 1
  );
}

/**
 * Waits for a limited time until no other member that stops has one of these set.
 * @returns whether none has
 */
export async function untilNoOtherStopping(
  { others, fetchState, clock }: GaleraDependencies,
  flag: 'isWritable' | 'runs',
): Promise<boolean> {
  const deadline = clock() + TIMING.longest;
  let isOver = false;
  await pollUntil(
    async () => {
      const states = await Promise.all(others.map(fetchState));
      isOver = !states.some((state) => state?.isStopping === true && state.galera?.[flag] === true);
      return isOver || clock() >= deadline;
    },
    { interval: TIMING.poll },
  );
  return isOver;
}
