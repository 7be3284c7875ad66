/** The statements with which a member reads and changes its own copy of the events. None of them is replicated. */
import type { ServerSession } from '@holdfast/mariadb';
import { hexText, quotedName } from '@holdfast/mariadb/sql';
import { WSREP_OFF } from '../server/prepare-server.ts';
import type { EventStatus, StoredEvent } from './event-plan.ts';

const IS_OVER = "IFNULL(on_completion = 'PRESERVE' AND execute_at <= UTC_TIMESTAMP(), FALSE)";

/** Keeps the session's later statements out of the binary log and out of Galera. */
export async function keepLocal(session: ServerSession, isGalera: boolean): Promise<void> {
  await session.run('SET SESSION sql_log_bin = 0', ...(isGalera ? [WSREP_OFF] : []));
}

/** Returns the events of all databases. */
export async function readEvents(session: ServerSession): Promise<StoredEvent[]> {
  const rows = await session.rows(
    `SELECT CONVERT(db USING utf8mb4) AS db, CONVERT(name USING utf8mb4) AS name, UNIX_TIMESTAMP(modified) AS modified, status, ${IS_OVER} AS isOver
     FROM mysql.event`,
  );
  return rows.map((row) => ({
    database: String(row['db']),
    name: String(row['name']),
    modified: Number(row['modified']),
    status: row['status'] as EventStatus,
    isOver: Number(row['isOver']) === 1,
  }));
}

/** Sets the status of an event, unless a replicated statement has changed it since it was read. */
export async function writeStatus(
  session: ServerSession,
  { database, name, modified, status }: StoredEvent,
): Promise<void> {
  await session.run(
    `UPDATE mysql.event SET status = ${hexText(status)}, modified = modified
     WHERE ${isEvent(database, name)} AND UNIX_TIMESTAMP(modified) = ${modified}`,
  );
}

/**
 * Makes the scheduler see an event's stored status, which only ALTER EVENT does. That statement also stores the session's account,
 * time and character sets, so the session takes the event's own.
 */
export async function reloadEvent(session: ServerSession, { database, name }: StoredEvent): Promise<void> {
  const [row] = await session.rows(
    `SELECT CONVERT(definer USING utf8mb4) AS definer, on_completion, UNIX_TIMESTAMP(modified) AS modified,
       CONVERT(character_set_client USING utf8mb4) AS charset, CONVERT(collation_connection USING utf8mb4) AS collation
     FROM mysql.event WHERE ${isEvent(database, name)}`,
  );
  if (row === undefined) return;
  const [, user = '', host = ''] = /^(.*)@([^@]*)$/s.exec(String(row['definer'])) ?? [];
  // A role has no host.
  const definer = quotedName(user) + (host === '' ? '' : `@${quotedName(host)}`);
  const completion = row['on_completion'] === 'PRESERVE' ? 'PRESERVE' : 'NOT PRESERVE';
  const alter = `ALTER DEFINER = ${definer} EVENT ${quotedName(database)}.${quotedName(name)} ON COMPLETION ${completion}`;
  try {
    await session.rows('SET timestamp = ?, character_set_client = ?, collation_connection = ?', [
      Number(row['modified']),
      String(row['charset']),
      String(row['collation']),
    ]);
    await session.run(`EXECUTE IMMEDIATE ${hexText(alter)}`);
  } finally {
    await session.run('SET timestamp = DEFAULT, NAMES utf8mb4');
  }
}

/**
 * A Galera server disables the events of other server ids when it starts, and all of Holdfast's have the id 1. Events that were
 * created on a replication member have that member's id.
 */
export async function resetOriginators(session: ServerSession): Promise<void> {
  await session.run('UPDATE mysql.event SET originator = 1, modified = modified WHERE originator <> 1');
}

function isEvent(database: string, name: string): string {
  return `db = ${hexText(database)} AND BINARY name = BINARY ${hexText(name)}`;
}

/** Gives restored events their status back, because a replayed event arrives disabled. */
export async function restoreEventStatuses(
  session: ServerSession,
  statusOf: (event: StoredEvent) => EventStatus | undefined,
): Promise<void> {
  for (const event of await readEvents(session)) {
    const status = event.isOver ? 'DISABLED' : statusOf(event);
    if (event.status === 'SLAVESIDE_DISABLED' && status !== undefined)
      await writeStatus(session, { ...event, status });
  }
  await resetOriginators(session);
}
