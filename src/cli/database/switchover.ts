/** `database switchover`: a planned change of the primary, or the operator's choice of the data when Holdfast cannot prove the newest. */
import { OperationError, UserError } from '../../base/errors.ts';
import { sleepOrThrow } from '../../base/sleep.ts';
import type { Lease } from '../../database/replication/lease.ts';
import type { LeaseStore } from '../../database/replication/lease-store.ts';
import type { DatabaseMember } from '../../platform/observation.ts';
import { print, printJson } from '../output.ts';
import type { VerbContext } from '../verb.ts';
import type { SwitchoverOptions } from './database-options.ts';
import { statusOf, storeOf } from './database.ts';
import { unreplicatedRows } from './member-words.ts';

/** A switchover may have to wait for long writes and for the replica to catch up, in ms. */
const SWITCHOVER_TIMEOUT = 60_000;
const LOOK_INTERVAL = 50;

export async function switchover(options: SwitchoverOptions, context: VerbContext): Promise<number> {
  const store = await storeOf(options, context);
  const before = await store.read(context.interrupted);
  const to = targetOf(options, before);
  // The agents switch over without the controller, so an unavailable status does not block the switchover.
  const { members = [] } = await statusOf(options, context).catch(() => ({ members: undefined }));
  requireMember(to, members);
  const lost = isChoice(before) ? [] : unreplicatedRows(members);
  if (lost.length > 0) throw new UserError(['a switchover would lose rows:', ...lost].join('\n  '));
  await request(store, { to, isChoice: isChoice(before) }, context.interrupted);
  const after = await followed(store, { to, epoch: before.epoch }, context);
  if (options.json === true) printJson(context, { primary: after.primary, epoch: after.epoch });
  else if (isChoice(before))
    print(
      context,
      `${to} is the primary now. The others clone it, and keep their former data as data.replaced.`,
    );
  else print(context, `${to} is the primary now, in place of ${before.primary ?? 'nobody'}.`);
  return 0;
}

/** Whether no server accepts writes until the operator chooses the one whose data counts. */
function isChoice({ primary, blocked }: Lease): boolean {
  return primary === null || blocked !== null;
}

function targetOf({ to }: SwitchoverOptions, lease: Lease): string {
  if (to === undefined && lease.blocked !== null) throw new UserError(lease.blocked);
  if (to === undefined && lease.primary === null)
    throw new UserError('only a database with topology replication or galera can switch over');
  const target = to ?? lease.standby?.id;
  if (target === undefined) throw new OperationError('there is no standby just now that could take over');
  if (target === lease.primary && !isChoice(lease)) throw new UserError(`${target} is the primary already`);
  return target;
}

function requireMember(to: string, members: readonly DatabaseMember[]): void {
  const ids = members.map(({ id }) => id);
  if (ids.length > 0 && !ids.includes(to))
    throw new UserError(`--to is one of ${ids.join(', ')}, not "${to}"`);
}

/** A planned switchover must never turn into a forced choice that discards writes, or the other way round. */
async function request(
  store: LeaseStore,
  wish: { readonly to: string; readonly isChoice: boolean },
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const lease = await store.read(signal);
    if (isChoice(lease) !== wish.isChoice)
      throw new OperationError('the state of the database has just changed. See: holdfast database status');
    if ((await store.change(lease, { wanted: wish.to, obstacle: null }, signal)).isDone) return;
  }
}

async function followed(
  store: LeaseStore,
  { to, epoch }: { readonly to: string; readonly epoch: number },
  context: VerbContext,
): Promise<Lease> {
  const limit = AbortSignal.timeout(SWITCHOVER_TIMEOUT);
  let said: string | null = null;
  try {
    for (;;) {
      const lease = await store.read(context.interrupted);
      if (lease.primary === to && lease.state === 'active' && lease.epoch > epoch) return lease;
      const failure = failureOf(lease, to, limit.aborted);
      if (failure !== undefined) throw new OperationError(failure);
      if (lease.obstacle !== null && lease.obstacle !== said)
        print(context, `waiting: ${lease.obstacle}`, 'stderr');
      said = lease.obstacle;
      await sleepOrThrow(LOOK_INTERVAL, context.interrupted);
    }
  } catch (error) {
    await withdraw(store, to);
    throw error;
  }
}

function failureOf(
  { wanted, state, obstacle, primary }: Lease,
  to: string,
  isLate: boolean,
): string | undefined {
  const isRefused = wanted !== to && state === 'active';
  if (!isRefused && !isLate) return undefined;
  if (obstacle !== null)
    return `the switchover was given up, and ${primary ?? ''} stays the primary: ${obstacle}. Try again when it has finished`;
  return isRefused
    ? `${to} can't take over: it does not answer, or is not in step. See: holdfast database status`
    : `${to} has not taken over in time. See: holdfast database status`;
}

/** A request that stayed in the lease would be carried out later, when it is no longer expected. */
async function withdraw(store: LeaseStore, to: string): Promise<void> {
  const limit = AbortSignal.timeout(5_000);
  for (let lease = await store.read(limit); lease.wanted === to; lease = await store.read(limit))
    await store.change(lease, { wanted: null }, limit);
}
