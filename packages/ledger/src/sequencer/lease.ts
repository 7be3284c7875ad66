/**
 * Leader election among sequencers, by the database's clock. The lease only avoids contention. The fence is the epoch,
 * which increases with each holder, and which each batch checks under a lock.
 */
import { sequencerTable } from '@holdfast/mariadb/tables';
import { text, type LedgerSession, type Statements } from './ledger-session.ts';

export interface SequencerLease {
  readonly epoch: number;
}

export interface SequencerIdentity {
  /** The name is stable across restarts, so a restarted holder regains its lease immediately. */
  readonly name: string;
  /** The URL at which other processes reach the holder. */
  readonly address: string;
}

/** The lease's duration, in seconds. It is renewed much more often. */
const LASTS = 4;
export const RENEW_EVERY = 1_000;

const until = `until = UTC_TIMESTAMP(6) + INTERVAL ${LASTS} SECOND`;

/** Takes the lease if it is free, and otherwise returns the holder's address. */
export async function takeLease(
  session: Statements,
  { name, address }: SequencerIdentity,
): Promise<SequencerLease | { readonly heldAt: string }> {
  const isFree = `(until < UTC_TIMESTAMP(6) OR holder = ${text(name)})`;
  // A plain read comes first, because it does not block the holder.
  const [row] = await session.rows(
    `SELECT address, ${isFree} AS is_free FROM ${sequencerTable} WHERE id = 1`,
  );
  if (row?.['is_free'] === 1)
    await session.change(
      patiently(
        `UPDATE ${sequencerTable} SET epoch = epoch + 1, holder = ${text(name)}, address = ${text(address)}, ${until}
         WHERE id = 1 AND ${isFree}`,
      ),
    );
  const [now] = await session.rows(`SELECT epoch, holder, address FROM ${sequencerTable} WHERE id = 1`);
  return now?.['holder'] === name
    ? { epoch: Number(now['epoch']) }
    : { heldAt: String(now?.['address'] ?? row?.['address']) };
}

/** Returns whether the holder at this address still has the lease. */
export async function isHeldAt(session: LedgerSession, address: string): Promise<boolean> {
  const held = `SELECT 1 FROM ${sequencerTable} WHERE id = 1 AND until >= UTC_TIMESTAMP(6) AND address = ${text(address)}`;
  return (await session.rows(held, RENEW_EVERY)).length > 0;
}

/** @returns whether it was still held */
export async function renewLease(session: Statements, { epoch }: SequencerLease): Promise<boolean> {
  const renewed = `UPDATE ${sequencerTable} SET ${until} WHERE id = 1 AND epoch = ${epoch}`;
  return (await session.change(patiently(renewed))) === 1;
}

/** Releases the lease, so that another sequencer can take over immediately. */
export async function releaseLease(session: Statements, { epoch }: SequencerLease): Promise<void> {
  await session.change(
    patiently(`UPDATE ${sequencerTable} SET until = UTC_TIMESTAMP(6) WHERE id = 1 AND epoch = ${epoch}`),
  );
}

/** Lets a statement wait for the row lock, which another sequencer holds during its batch. */
function patiently(statement: string): string {
  return `SET STATEMENT innodb_lock_wait_timeout = 8 FOR ${statement}`;
}
