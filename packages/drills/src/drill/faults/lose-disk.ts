/** The `lose-disk` drill destroys the primary's disk. Each platform only supplies the way to lose a disk. */
import { pollUntil } from '@holdfast/base';
import type { MemberStatus, Status } from '@holdfast/engine/status';
import type { DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import { failoverReadiness, isRecentConflict, isUnverified } from '@holdfast/mariadb-ha/status';
import { Interrupted } from '../../load/interrupted.ts';
import { requireTopology } from './database.ts';
import { DrillNotApplicable, untilWritten, type ActiveDrill, type Fault } from './fault.ts';

/** The disk of one member. */
export interface MemberDisk extends Pick<Fault, 'finish'> {
  /** Kills the member and takes its data away. Resolves with a description of what went wrong, if anything. */
  readonly lose: () => Promise<string | undefined>;
  /** Whether the member has come back with a new data folder. */
  readonly isReplaced: () => Promise<boolean>;
}

/** A clone takes longer than any other recovery, since it copies all data. */
const CLONE_TIMEOUT_MS = 600_000;
const SETTLE_TIMEOUT_MS = 120_000;

interface Observed {
  readonly lease: DatabaseLease;
  /** It is undefined if the controller does not respond. */
  readonly database: Status['database'] | undefined;
}

/** @throws DrillNotApplicable unless the database can lose a disk without losing data */
export async function loseDisk(
  diskOf: (member: MemberStatus) => MemberDisk,
  drilled: ActiveDrill,
): Promise<Fault> {
  const { status, lease } = drilled;
  requireTopology('lose-disk', status, ['replication', 'galera']);
  const victim = status.database.members?.find(({ role }) => role === 'primary');
  if (victim === undefined) throw new DrillNotApplicable('there is no primary');
  const risk = whyNotRedundant(await untilSettled(drilled));
  if (risk !== undefined)
    throw new DrillNotApplicable(`lose-disk needs healthy members and a standby. ${risk}`);
  const disk = diskOf(victim);
  const found = { moved: [] as string[], lost: [] };
  return {
    act: async () => {
      // The load has run for a while since the first check, and this fault cannot be undone.
      const now = await untilSettled(drilled);
      const change = now.lease.primary === victim.id ? whyNotRedundant(now) : 'The primary has changed.';
      if (change !== undefined) return `no disk was lost. ${change}`;
      const problem = await untilWritten([disk.lose()], drilled);
      if (problem !== undefined) return problem;
      return (await lease()).primary === victim.id
        ? `no other member took over from ${victim.id}`
        : undefined;
    },
    recover: async () => {
      const problem = await untilRecloned(victim, disk, drilled);
      if (problem === undefined) found.moved.push(`${victim.id} has re-cloned`);
      return problem;
    },
    found,
    ...(disk.finish && { finish: disk.finish }),
  };
}

/** Why the database could not lose its primary's disk safely right now. Pure. */
function whyNotRedundant({ database, lease }: Observed): string | undefined {
  if (database === undefined) return 'The controller does not respond.';
  const { topology, members = [] } = database;
  const unhealthy = members.find(({ state, problem }) => state !== 'ready' || problem !== undefined);
  if (unhealthy !== undefined)
    return `${unhealthy.id} is not healthy: ${unhealthy.problem ?? unhealthy.state}`;
  const { isSafe, sentence } = failoverReadiness(topology, lease);
  return isSafe && !isUnverified(lease, lease.standby?.id) ? undefined : sentence;
}

/**
 * Waits out the effects of a schema change, which the drill itself makes. Until the standby has been compared, the primary's disk may have the
 * only copy of some values. On Galera the change may also roll back a transaction, and the report of that would hide a member's other problems.
 */
async function untilSettled(drilled: ActiveDrill): Promise<Observed> {
  const { lease, control, interrupted } = drilled;
  const observe = async (): Promise<Observed> => {
    const database = await databaseNow(drilled);
    return { database, lease: await lease() };
  };
  // The primary notices a schema change only after a moment, so a second look could differ from the one that has settled.
  const ifSettled = async (): Promise<Observed | undefined> => {
    const now = await observe();
    const hasConflict = now.database?.members?.some(({ problem }) => isRecentConflict(problem)) === true;
    return hasConflict || isUnverified(now.lease, now.lease.standby?.id) ? undefined : now;
  };
  const limits = { interval: control.pace, timeout: SETTLE_TIMEOUT_MS, signal: interrupted };
  const settled = await pollUntil(ifSettled, limits);
  if (interrupted.aborted) throw new Interrupted();
  return settled ?? observe();
}

async function untilRecloned(
  victim: MemberStatus,
  disk: MemberDisk,
  drilled: ActiveDrill,
): Promise<string | undefined> {
  const { control, lease, interrupted } = drilled;
  const missing = async (): Promise<string | undefined> => {
    if (!(await disk.isReplaced())) return `${victim.id} has not come back with a clone`;
    const database = await databaseNow(drilled);
    const now = database?.members?.find(({ id }) => id === victim.id);
    // Only the status on a machine includes positions.
    if (victim.gtid !== undefined && !(sequenceIn(now?.gtid) > sequenceIn(victim.gtid)))
      return `${victim.id} has not caught up`;
    return whyNotRedundant({ database, lease: await lease() });
  };
  let problem: string | undefined;
  const limits = { interval: control.pace, timeout: CLONE_TIMEOUT_MS, signal: interrupted };
  if (await pollUntil(async () => (problem = await missing()) === undefined, limits)) return undefined;
  if (interrupted.aborted) throw new Interrupted();
  return `not redundant again within ${CLONE_TIMEOUT_MS / 1_000} s: ${problem}`;
}

async function databaseNow({ control }: ActiveDrill): Promise<Status['database'] | undefined> {
  return (await control.status('full').catch(() => undefined))?.database;
}

/** A GTID and a Galera position both end with the number of transactions. */
function sequenceIn(position = ''): number {
  return Number(/\d+$/.exec(position)?.[0] ?? 0);
}
