/** Makes another server the primary: as a planned switchover, or as the operator's choice when Holdfast cannot prove which data is newest. */
import { OperationError, UserError } from '../../base/errors.ts';
import { sleepOrThrow } from '../../base/sleep.ts';
import type { LeaseStore } from '../../database/cluster/lease-store.ts';
import type { DatabaseLease } from '../../database/cluster/lease.ts';
import type { MemberStatus } from '../../platform/status.ts';
import type { AppClient, Target } from '../app-client.ts';
import { databaseStatusOf } from './health.ts';
import { unreplicatedRows } from './members.ts';

/** A switchover may have to wait for long writes and for the replica to catch up, in ms. */
const SWITCHOVER_TIMEOUT = 60_000;

const POLL_INTERVAL = 50;

export interface SwitchoverResult {
  readonly primary: string;
  readonly epoch: number;
  readonly formerPrimary: string | null;
  /** The operator has chosen whose data counts, and the other servers re-clone it. */
  readonly wasChoice: boolean;
}

/** @param server the new primary; the default is the standby */
export async function switchPrimary(
  client: AppClient,
  server: string | undefined,
  target: Target,
): Promise<SwitchoverResult> {
  const store = await (await client.database()).leaseStore();
  const before = await store.read(target.interrupted);
  const to = newPrimary(server, before);
  const wasChoice = isChoice(before);
  // The agents switch over without the controller, so an unavailable status does not block the switchover.
  const { members = [] } = await databaseStatusOf(client).catch(() => ({ members: undefined }));
  requireMember(to, members);
  const lost = wasChoice ? [] : unreplicatedRows(members);
  if (lost.length > 0) throw new UserError(['a switchover would lose rows:', ...lost].join('\n  '));
  await request(store, { to, isChoice: wasChoice }, target.interrupted);
  const { epoch } = await untilPromoted(store, { to, epoch: before.epoch }, target);
  return { primary: to, epoch, formerPrimary: before.primary, wasChoice };
}

/** Whether no server accepts writes until the operator chooses the one whose data counts. */
function isChoice({ primary, blocked }: DatabaseLease): boolean {
  return primary === null || blocked !== null;
}

function newPrimary(to: string | undefined, lease: DatabaseLease): string {
  if (to === undefined && lease.blocked !== null) throw new UserError(lease.blocked);
  if (to === undefined && lease.primary === null)
    throw new UserError('only a database with topology replication or galera can switch over');
  const target = to ?? lease.standby?.id;
  if (target === undefined) throw new OperationError('there is no standby to promote right now');
  if (target === lease.primary && !isChoice(lease)) throw new UserError(`${target} is the primary already`);
  return target;
}

function requireMember(to: string, members: readonly MemberStatus[]): void {
  const ids = members.map(({ id }) => id);
  if (ids.length > 0 && !ids.includes(to))
    throw new UserError(`--to is one of ${ids.join(', ')}, not "${to}"`);
}

/** A planned switchover must never turn into a forced choice that discards writes, or the other way round. */
async function request(
  store: LeaseStore,
  planned: { readonly to: string; readonly isChoice: boolean },
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const lease = await store.read(signal);
    if (isChoice(lease) !== planned.isChoice)
      throw new OperationError('the state of the database has just changed. See: holdfast database status');
    if ((await store.change(lease, { wanted: planned.to, obstacle: null }, signal)).isDone) return;
  }
}

async function untilPromoted(
  store: LeaseStore,
  { to, epoch }: { readonly to: string; readonly epoch: number },
  target: Target,
): Promise<DatabaseLease> {
  const limit = AbortSignal.timeout(SWITCHOVER_TIMEOUT);
  let said: string | null = null;
  try {
    for (;;) {
      const lease = await store.read(target.interrupted);
      if (lease.primary === to && lease.state === 'active' && lease.epoch > epoch) return lease;
      const failure = failureOf(lease, to, limit.aborted);
      if (failure !== undefined) throw new OperationError(failure);
      if (lease.obstacle !== null && lease.obstacle !== said) target.notify(`waiting: ${lease.obstacle}`);
      said = lease.obstacle;
      await sleepOrThrow(POLL_INTERVAL, target.interrupted);
    }
  } catch (error) {
    await withdraw(store, to);
    throw error;
  }
}

function failureOf(
  { wanted, state, obstacle, primary }: DatabaseLease,
  to: string,
  isLate: boolean,
): string | undefined {
  const isRefused = wanted !== to && state === 'active';
  if (!isRefused && !isLate) return undefined;
  if (obstacle !== null)
    return `the switchover was given up, and ${primary ?? ''} stays the primary: ${obstacle}. Try again when it has finished`;
  return isRefused
    ? `${to} cannot be promoted: it does not respond, or has not caught up. See: holdfast database status`
    : `${to} was not promoted in time. See: holdfast database status`;
}

/** A request that stayed in the lease would be carried out later, when it is no longer expected. */
async function withdraw(store: LeaseStore, to: string): Promise<void> {
  const limit = AbortSignal.timeout(5_000);
  for (let lease = await store.read(limit); lease.wanted === to; lease = await store.read(limit))
    await store.change(lease, { wanted: null }, limit);
}
