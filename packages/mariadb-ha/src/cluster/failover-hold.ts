/**
 * Keeps a server from taking over while it may have other values than the failed primary, because users may have read the
 * primary's. The database then waits until that server is back, or until the operator chooses another.
 */
import type { ServerSession } from '@holdfast/mariadb';
import { differs } from '../verify/comparison-record.ts';
import type { DatabaseLease } from './lease.ts';
import type { MemberDependencies } from './member-dependencies.ts';

/** A primary that has crashed is usually back within this many ms, so the operator is not asked earlier. */
const PATIENCE = 10_000;

type HoldDependencies = Pick<
  MemberDependencies,
  'self' | 'others' | 'keeper' | 'fetchState' | 'hasUncomparedValues' | 'log'
>;

/**
 * Returns whether this member must leave the lease to its holder, and records that in the lease once it has lasted.
 * @param session its server has received all that it will get from the primary
 */
export async function isFailoverHeld(
  deps: HoldDependencies,
  lease: DatabaseLease,
  session: ServerSession,
): Promise<boolean> {
  const { self, others, fetchState, hasUncomparedValues } = deps;
  const primary = others.find(({ id }) => id === lease.primary);
  const isRequested = lease.wanted === self.id;
  if (primary === undefined || (isRequested && lease.blocked !== null)) return false;
  if (!differs(lease, self.id) && !(await hasUncomparedValues(session))) return false;
  // A primary that switches over has just compared the two, and has had no time to tell anybody.
  if (isRequested && (await fetchState(primary))?.data?.hasAll === true) return false;
  await askOperator(deps, lease, primary.id);
  return true;
}

async function askOperator(
  { self, keeper, log }: HoldDependencies,
  lease: DatabaseLease,
  primary: string,
): Promise<void> {
  if (lease.blocked !== null || keeper.unresponsiveFor <= keeper.stretch(PATIENCE)) return;
  const blocked =
    `Holdfast waits for ${primary}, because ${self.id} may have other values than users have read. ` +
    `Bring ${primary} back, or continue with the values of ${self.id}: holdfast database switchover --to ${self.id}`;
  // A switchover that was requested earlier must not count as the operator's answer.
  if (await keeper.change({ blocked, wanted: null }, lease)) log(blocked, 'error');
}
