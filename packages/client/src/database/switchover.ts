/** Makes another server the primary: as a planned switchover, or as the operator's choice when Holdfast cannot prove which data is newest. */
import { OperationError, pollUntil, sleepOrThrow, UserError } from '@holdfast/base';
import type { MemberStatus } from '@holdfast/engine/status';
import { awaitsChoice, type DatabaseLease, type LeaseStore } from '@holdfast/mariadb-ha/cluster';
import { comparisonStatus, differenceText, mayDiffer, repairAdvice } from '@holdfast/mariadb-ha/status';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { AppClient, Target } from '../app-client.ts';
import { databaseStatusOf } from './health.ts';
import { unreplicatedRows } from './members.ts';
import { targetFlags } from '../problems.ts';

/** A switchover may have to wait for long writes and for the replica to catch up, in ms. A comparison or a repair has no limit. */
const SWITCHOVER_TIMEOUT = 60_000;

const POLL_INTERVAL = 50;

const NEEDS_SERVERS = 'only a database with topology replication or galera can switch over';

export interface SwitchoverResult {
  readonly primary: string;
  readonly epoch: number;
  readonly formerPrimary: string | null;
  /** The operator has chosen whose data counts, and the other servers re-clone it. */
  readonly wasChoice: boolean;
}

/**
 * Makes every check of a switchover, and changes nothing.
 * @param server the new primary; the default is the standby
 */
export async function planSwitchover(
  client: AppClient,
  server: string | undefined,
  target: Target,
): Promise<{ store: LeaseStore; before: DatabaseLease; to: string; wasChoice: boolean }> {
  // The agents switch over without the controller, so an unavailable status does not block the switchover.
  const database = await databaseStatusOf(client).catch(() => undefined);
  const members = database?.members ?? [];
  if (database !== undefined && !hasSeveralServers(database) && members.length <= 1)
    throw new UserError(NEEDS_SERVERS);
  const store = await (await client.database()).leaseStore();
  const before = await afterStandbyChange(store, target.interrupted);
  const to = newPrimary(server, before);
  const wasChoice = awaitsChoice(before);
  requireMember(to, members);
  const lost = wasChoice ? [] : unreplicatedRows(members);
  if (lost.length > 0) throw new UserError(['a switchover would lose rows:', ...lost].join('\n  '));
  if (!wasChoice) refuseDiffering(before, to, target);
  return { store, before, to, wasChoice };
}

export async function switchPrimary(
  client: AppClient,
  server: string | undefined,
  target: Target,
): Promise<SwitchoverResult> {
  const { store, before, to, wasChoice } = await planSwitchover(client, server, target);
  await request(store, { to, isChoice: wasChoice }, target.interrupted);
  const { epoch } = await untilPromoted(store, { to, epoch: before.epoch }, target);
  return { primary: to, epoch, formerPrimary: before.primary, wasChoice };
}

/** A repair replaces or restarts the standby, so there is none for a moment. */
async function afterStandbyChange(store: LeaseStore, signal: AbortSignal): Promise<DatabaseLease> {
  const settled = async (): Promise<DatabaseLease | false> => {
    const lease = await store.read(signal);
    return (
      (lease.standby !== null || awaitsChoice(lease) || comparisonStatus(lease)?.state !== 'repairing') &&
      lease
    );
  };
  const lease = await pollUntil(settled, { interval: POLL_INTERVAL, timeout: SWITCHOVER_TIMEOUT, signal });
  return lease ?? store.read(signal);
}

/** @throws OperationError if the server differs from the primary, and nothing is repairing it */
function refuseDiffering({ comparison }: DatabaseLease, to: string, target: Target): void {
  const own = comparison?.differences.filter(({ server }) => server === to) ?? [];
  if (own.length === 0 || own.some(({ isToRepair }) => isToRepair)) return;
  const lines = ['a switchover would change values:', ...own.map((one) => `  ${differenceText(one)}`)];
  throw new OperationError([...lines, repairAdvice(targetFlags(target))].join('\n'));
}

function newPrimary(to: string | undefined, lease: DatabaseLease): string {
  if (to === undefined && lease.blocked !== null) throw new UserError(lease.blocked);
  if (to === undefined && lease.primary === null) throw new UserError(NEEDS_SERVERS);
  const target = to ?? lease.standby?.id;
  if (target === undefined) throw new OperationError('there is no standby to promote right now');
  if (target === lease.primary && !awaitsChoice(lease))
    throw new UserError(`${target} is the primary already`);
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
    if (awaitsChoice(lease) !== planned.isChoice)
      throw new OperationError('the state of the database has just changed. See: holdfast database status');
    if ((await store.change(lease, { wanted: planned.to, obstacle: null }, signal)).isDone) return;
  }
}

async function untilPromoted(
  store: LeaseStore,
  { to, epoch }: { readonly to: string; readonly epoch: number },
  target: Target,
): Promise<DatabaseLease> {
  let deadline = performance.now() + SWITCHOVER_TIMEOUT;
  let said: string | null = null;
  try {
    for (;;) {
      const lease = await store.read(target.interrupted);
      if (isPromoted(lease, to, epoch)) return lease;
      if (isComparing(lease, to)) deadline = performance.now() + SWITCHOVER_TIMEOUT;
      if (lease.primary !== to && !awaitsChoice(lease)) refuseDiffering(lease, to, target);
      const failure = failureOf(lease, to, performance.now() > deadline);
      if (failure !== undefined) throw new OperationError(failure);
      if (![null, said].includes(lease.obstacle)) target.notify(`waiting: ${lease.obstacle ?? ''}`);
      said = lease.obstacle;
      await sleepOrThrow(POLL_INTERVAL, target.interrupted);
    }
  } catch (error) {
    await withdraw(store, to);
    throw error;
  }
}

function isPromoted({ primary, state, epoch }: DatabaseLease, to: string, before: number): boolean {
  return primary === to && state === 'active' && epoch > before;
}

function isComparing(lease: DatabaseLease, to: string): boolean {
  return lease.state === 'active' && lease.blocked === null && mayDiffer(lease, to);
}

function failureOf(
  { wanted: requested, state, obstacle, primary }: DatabaseLease,
  to: string,
  isLate: boolean,
): string | undefined {
  const isRefused = requested !== to && state === 'active';
  if (!isRefused && !isLate) return undefined;
  if (obstacle !== null)
    return `the switchover was given up, and ${primary ?? ''} stays the primary: ${obstacle}. Try again when it has finished; see: holdfast database top`;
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
