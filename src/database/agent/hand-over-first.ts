/** Switches over to the standby before a primary stops, so that writes barely pause. */
import { sleep } from '../../base/sleep.ts';
import type { LeaseKeeper } from '../replication/lease-keeper.ts';

/** How long the switchover may take, in ms. */
const LEAVE_TIMEOUT = 10_000;
const POLL = 10;

/** Resolves when another member accepts writes, or when none can. */
export async function handOverFirst(keeper: LeaseKeeper, self: string): Promise<void> {
  const limit = AbortSignal.timeout(LEAVE_TIMEOUT);
  const { lease } = keeper;
  if (lease === undefined || lease.standby === null) return;
  if (!(await keeper.change({ wanted: lease.standby.id }, lease))) return;
  const isOver = (): boolean => {
    const { primary, state, wanted } = keeper.lease ?? {};
    return primary === self ? wanted === null : state === 'active';
  };
  while (!isOver() && !limit.aborted) await sleep(POLL);
}
