/** Describes the locks that hold up a migration or a backup, and says how to end them. Pure. */
import { counted, duration, printable } from '@holdfast/base/text';
import { ageOf, type Top, type TopConnection } from '@holdfast/client/database';

export interface LockWait {
  /** Equal for as long as the same connection is in the way. */
  readonly key: string;
  readonly text: string;
}

/** The server cannot tell a base backup from the clone of a new replica. */
const WAITERS: Readonly<Record<string, string>> = { migrator: 'A migration', backup: 'A backup or clone' };

/** Names the connections that hold up a migration or a backup. @param flags point its advice at a cluster */
export function lockWaitsOf({ connections }: Top, flags: string): LockWait[] {
  return connections.flatMap(({ owner, waitsFor }) => {
    const waiter = WAITERS[owner];
    if (waiter === undefined) return [];
    const holders = connections.filter(({ id }) => waitsFor?.holders.includes(id));
    // The others finish by themselves, and a busy table always has some.
    const [holder, ...others] = holders.filter((one) => one.waitsFor === undefined && ageOf(one) >= 1_000);
    if (holder === undefined) return [];
    const more = others.length === 0 ? '' : `, and for ${counted(others.length, 'other')}`;
    const isQueued = owner === 'backup' && holder.owner === 'backup' && holder.isInternal;
    const cause = isQueued
      ? `another one (connection ${holder.id})`
      : holderText(holder, waitsFor?.lock ?? '');
    return {
      key: `${owner} ${holder.id}`,
      text: `${waiter} waits for ${cause}${more}. ${adviceOf(holder, flags)}`,
    };
  });
}

function adviceOf(holder: TopConnection, flags: string): string {
  const { id, detached } = holder;
  if (detached !== undefined) return `See: holdfast database top${flags}`;
  if (ownWorkOf(holder) !== undefined)
    return `You need not act: it continues when that is done. If that takes minutes, see: holdfast database top${flags}`;
  return `It continues when that connection releases the lock. To end it: holdfast database kill ${id}${flags}`;
}

const OWN_WORK: Readonly<Partial<Record<string, string>>> = {
  backup: 'a running backup or clone',
  holdfast: "Holdfast's own work on the database",
  replication: 'replication',
};

/** Describes a holder that Holdfast runs and that ends by itself. */
function ownWorkOf({ owner, isInternal, statement }: TopConnection): string | undefined {
  if (owner === 'migrator' && statement !== '') return 'a migration';
  return isInternal ? OWN_WORK[owner] : undefined;
}

function holderText(holder: TopConnection, lock: string): string {
  const { id, owner, instance = owner, state, statement } = holder;
  if (holder.detached !== undefined) return `a ${state}, which has ${lock}`;
  const own = ownWorkOf(holder);
  if (own !== undefined) return `${own} (connection ${id})`;
  return `connection ${id} of ${instance}, which has ${lock} (${statement === '' ? state : 'running'} for ${duration(ageOf(holder))})`;
}

/** Says how to end the prepared XA transactions that have no connection. Only the application knows which outcome is right. */
export function preparedAdvice({ connections }: Top, flags: string): string[] {
  const xids = new Set(connections.flatMap(({ detached }) => detached?.xids ?? []));
  if (xids.size === 0) return [];
  return [
    '\nA prepared XA transaction keeps its locks until it is ended, also after a restart. Ask its coordinator whether it has to commit.',
    ...[...xids].flatMap((xid) => [
      `To end ${printable(JSON.stringify(Buffer.from(xid.split("'")[1] ?? '', 'hex').toString()))}, run one of:`,
      ...['COMMIT', 'ROLLBACK'].map((end) => `  holdfast database shell${flags} -e "XA ${end} ${xid}"`),
    ]),
  ];
}
