/**
 * Digests the application's databases as they are at one position of its binary log, while the application writes. InnoDB's rows come from one snapshot.
 * Definitions and other tables have no snapshot, so the reader excuses those that the log shows changing before the digest's end.
 */
import { messageOf, sleepOrThrow } from '@holdfast/base';
import { errorNumber, isAccepted, listDatabases, type ServerSession } from '@holdfast/mariadb';
import {
  checksumOf,
  COMPARING_SESSION,
  describeTable,
  listTables,
  objectDefinitions,
  rangesOf,
  tableDefinition,
  type Checksum,
  type KeyRange,
  type ListedTable,
  type Queryable,
} from '@holdfast/mariadb/compare';
import { qualifiedName } from '@holdfast/mariadb/sql';
import { sequenceOf } from '../replication/gtid.ts';
import { isOmitted, type OmittedTable } from './omitted-tables.ts';

/** A digest is `start`, then each table with its ranges, and then `end` or `failure`. */
export type DigestLine =
  | {
      readonly kind: 'start';
      readonly sequence: number;
      readonly tables: readonly ListedTable[];
      readonly omitted: readonly OmittedTable[];
      readonly objects: readonly (readonly [name: string, digest: string])[];
    }
  | { readonly kind: 'table'; readonly table: ListedTable; readonly definition: string }
  | ({ readonly kind: 'range'; readonly range: KeyRange } & Checksum)
  /** A schema change has replaced the table since the snapshot. */
  | { readonly kind: 'changed'; readonly name: string; readonly schema?: string }
  | { readonly kind: 'end'; readonly sequence: number }
  | { readonly kind: 'failure'; readonly problem: string };

export interface DigestSource {
  /** The main database. */
  readonly database: string;
  readonly omitted: readonly OmittedTable[];
  readonly open: () => Promise<ServerSession>;
}

/** A range is this small, so that a difference names few rows, and a schema change waits at most for one. */
const RANGE = { firstRows: 100, mostRows: 10_000, targetMs: 100 } as const;
/** After each range it pauses for this share of the time that the range took. */
const PAUSE_SHARE = 0.5;
/** Writers of tables without transactions wait this long at most, in ms. */
const LOCK_MS = 2_000;
/** The table is gone or rebuilt, or has lost a column or an index. */
const SCHEMA_ERRORS: ReadonlySet<number | undefined> = new Set([1054, 1146, 1176, 1347, 1412, 4089, 4124]);
const OWN_SESSION =
  'SET SESSION sql_log_bin = 0, idle_readonly_transaction_timeout = 0, idle_write_transaction_timeout = 0';

export async function* digestLive(
  { database, omitted, open }: DigestSource,
  signal: AbortSignal,
): AsyncGenerator<DigestLine, void> {
  const sessions: ServerSession[] = [];
  const close = (): void => sessions.forEach((session) => session.close());
  const opened = async (): Promise<ServerSession> => {
    const session = await open();
    sessions.push(session);
    await session.run(COMPARING_SESSION, OWN_SESSION);
    return session;
  };
  signal.addEventListener('abort', close);
  try {
    yield* new Digest(await opened(), await opened(), signal).lines(database, omitted);
  } catch (error) {
    yield { kind: 'failure', problem: messageOf(error) };
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}

export async function allTables(session: Queryable, databases: readonly string[]): Promise<ListedTable[]> {
  const tables: ListedTable[] = [];
  for (const database of databases) tables.push(...(await listTables(session, database)));
  return tables;
}

/** Returns the digests of the other objects. Outside the first database, they are named like `trigger audit in accounts`. */
export async function allObjects(
  session: Queryable,
  databases: readonly string[],
): Promise<Map<string, string>> {
  const objects = new Map<string, string>();
  for (const [index, database] of databases.entries())
    for (const [object, digest] of await objectDefinitions(session, database))
      objects.set(index === 0 ? object : objectIn(object, database), digest);
  return objects;
}

function objectIn(object: string, database: string): string {
  return object === 'database' ? `database ${database}` : `${object} in ${database}`;
}

export function hasSnapshot({ engine, kind }: ListedTable): boolean {
  return engine === 'InnoDB' && kind !== 'sequence';
}

/** A restore keeps every table in its data directory, so a definition is compared without its own folders. */
export function portableDefinition(session: Queryable, table: ListedTable): Promise<string> {
  const rows: Queryable['rows'] = async (sql) =>
    (await session.rows(sql)).map((row) => ({
      'Create Table': String(row['Create Table']).replaceAll(
        / (?:DATA|INDEX) DIRECTORY ?= ?'(?:[^'\\]|\\.)*'/g,
        '',
      ),
    }));
  return tableDefinition({ rows }, table);
}

class Digest {
  readonly #snapshot: ServerSession;
  /** It reads the tables that have no snapshot. */
  readonly #direct: ServerSession;
  readonly #signal: AbortSignal;
  #lockedUntil: number | undefined;

  constructor(snapshot: ServerSession, direct: ServerSession, signal: AbortSignal) {
    this.#snapshot = snapshot;
    this.#direct = direct;
    this.#signal = signal;
  }

  async *lines(database: string, omitted: readonly OmittedTable[]): AsyncGenerator<DigestLine, void> {
    const session = this.#snapshot;
    const isRead = (table: ListedTable): boolean => !isOmitted(table, omitted, database);
    const isLockable = (table: ListedTable): boolean =>
      isRead(table) && !hasSnapshot(table) && table.kind !== 'sequence';
    await this.#lock((await allTables(session, await listDatabases(session, database))).filter(isLockable));
    const sequence = await this.#begin();
    const databases = await listDatabases(session, database);
    const tables = await allTables(session, databases);
    yield {
      kind: 'start',
      sequence,
      tables,
      omitted,
      objects: [...(await allObjects(session, databases))],
    };
    // Whatever has no snapshot is read while it is still close to the position.
    const read = tables.filter(isRead);
    for (const table of read.filter((one) => !hasSnapshot(one))) yield* this.#table(table);
    await this.#unlock();
    for (const table of read.filter(hasSnapshot)) yield* this.#table(table);
    yield { kind: 'end', sequence: sequenceOf(await session.text('@@gtid_binlog_pos')) };
  }

  /** Without the lock, those tables can be compared only if nothing writes to them meanwhile. */
  async #lock(tables: readonly ListedTable[]): Promise<void> {
    if (tables.length === 0) return;
    const list = tables.map((table) => `${qualifiedName(table)} READ`).join(', ');
    if (await isAccepted(this.#direct.run(`LOCK TABLES ${list} WAIT 1`)))
      this.#lockedUntil = performance.now() + LOCK_MS;
  }

  async #unlock(): Promise<void> {
    if (this.#lockedUntil !== undefined) await this.#direct.run('UNLOCK TABLES');
    this.#lockedUntil = undefined;
  }

  /** @returns the sequence number of the last transaction that the snapshot has */
  async #begin(): Promise<number> {
    const session = this.#snapshot;
    await session.run(
      'SET TRANSACTION ISOLATION LEVEL REPEATABLE READ',
      'START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY',
      'SAVEPOINT unlocked',
    );
    const [file, offset] = (await session.rows("SHOW STATUS LIKE 'Binlog_snapshot_%'")).map(
      (row) => row['Value'],
    );
    const [{ gtid } = {}] = await session.rows('SELECT BINLOG_GTID_POS(?, ?) AS gtid', [
      String(file),
      Number(offset),
    ]);
    if (typeof gtid !== 'string') throw new Error('the server writes no binary log');
    return sequenceOf(gtid);
  }

  async *#table(table: ListedTable): AsyncGenerator<DigestLine, void> {
    try {
      yield { kind: 'table', table, definition: await portableDefinition(this.#snapshot, table) };
      yield* this.#ranges(table);
    } catch (error) {
      if (!SCHEMA_ERRORS.has(errorNumber(error))) throw error;
      await this.#release();
      yield { kind: 'changed', name: table.name, schema: table.schema };
    }
  }

  async *#ranges(listed: ListedTable): AsyncGenerator<DigestLine, void> {
    const table = await describeTable(this.#snapshot, listed);
    // A session that has locked tables can read no others, and the row of a sequence is the same in any snapshot.
    const session = listed.engine === 'InnoDB' || listed.kind === 'sequence' ? this.#snapshot : this.#direct;
    let rows: number = RANGE.firstRows;
    let began: number = performance.now();
    for await (const range of rangesOf(session, table, () => rows)) {
      const checksum = await checksumOf(session, table, range);
      const took = performance.now() - began;
      await this.#release();
      yield { kind: 'range', range, ...checksum };
      rows = Math.ceil(Math.min(RANGE.mostRows, rows * Math.min(4, RANGE.targetMs / took)));
      if (this.#lockedUntil === undefined) await sleepOrThrow(took * PAUSE_SHARE, this.#signal);
      began = performance.now();
    }
  }

  /** Gives up the metadata locks, for which a schema change would wait. It fails if the snapshot has been lost. */
  async #release(): Promise<void> {
    await this.#snapshot.run('ROLLBACK TO SAVEPOINT unlocked');
    if (performance.now() > (this.#lockedUntil ?? Infinity)) await this.#unlock();
  }
}
