/** Imports a dump completely or not at all: it is loaded into a staging schema, which then replaces the database. */
import { messageOf, OperationError, pollUntil, UserError } from '@holdfast/base';
import { listed, printable } from '@holdfast/base/text';
import { refusalNumber } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { itemTable, journalTable, ledgerTables, ownTables } from '@holdfast/mariadb/tables';
import { findForeignTables } from '../adopt/read-foreign-history.ts';
import type { DatabaseTarget } from '../connection/connect.ts';
import { withTarget } from '../connection/with-target.ts';
import { holdLocks } from '../locks/hold-locks.ts';
import type { ReportProgress } from '../progress.ts';
import { readOwnTopology } from '../tables/own-topology.ts';
import { ByteSession, OWN_SETTINGS } from './byte-session.ts';
import { literal, toBytes, toText } from './byte-string.ts';
import { dumpText } from './decompress.ts';
import { DumpProblem } from './dump-problem.ts';
import { contentOf, requireWholeDump, tableWarnings } from './import-checks.ts';
import { PLAN_TABLE } from './interrupted-import.ts';
import { loadDump, type Loaded, type LoadOptions } from './load-dump.ts';
import { stagingAdvice } from './staging-advice.ts';
import {
  defaultCollation,
  dropObjects,
  installObjects,
  objectNames,
  readObjects,
  setting,
  tableNames,
  type StoredObject,
} from './stored-objects.ts';
import { removeSchemas, schemasOf, settle, switchTables, type Schemas } from './switch-schemas.ts';
import { LEASE_TABLES } from './translator.ts';
import { loadScripts, type Scripts } from './load-scripts.ts';
import {
  INITIAL_DATA,
  prepareForeignObjects,
  readObjectNames,
  writeForeignObjects,
} from '../adopt/foreign-objects.ts';

export interface ImportOptions {
  readonly url: string;
  /** The file's bytes, compressed or not, or start-up scripts. */
  readonly source: AsyncIterable<Buffer> | Scripts;
  /** What messages call the file. */
  readonly name: string;
  /** Whether the database may have content, which the dump then replaces. */
  readonly replace?: boolean | undefined;
  /** The database to take from a dump that has several. */
  readonly database?: string | undefined;
  readonly allowNoPrimaryKey?: boolean | undefined;
  /** Unless the dump has a history, all migration files are to run on top of it, as after `migrate baseline none`. */
  readonly precedesMigrations?: boolean | undefined;
  /** Loads and checks the dump, and then removes it again. */
  readonly dryRun?: boolean | undefined;
  /** Throws if the application's server does not suit the source. Nothing has been loaded by then. */
  readonly check?: ((own: Omit<DatabaseTarget, 'cut'>) => Promise<void>) | undefined;
  /** Compares the loaded tables with a running source, and throws if they differ. There is no file then, so errors name no line. */
  readonly compare?: ((loaded: Omit<DatabaseTarget, 'cut'>) => Promise<void>) | undefined;
  /** Stops the import, which then removes what it has loaded. */
  readonly signal: AbortSignal;
  /** Also stops that cleanup. */
  readonly hurried: AbortSignal;
  readonly progress: ReportProgress;
}

export interface ImportReport {
  readonly database: string;
  /** The number of tables and sequences, without Holdfast's own. */
  readonly tables: number;
  readonly rows: number;
  /** Whose migration history came with the dump. */
  readonly history: 'holdfast' | 'other' | 'none';
  readonly hasLedger: boolean;
  /** The tables and other objects that the database had, and the dump lacks. */
  readonly dropped: readonly string[];
  /** What was changed or left out, and warnings. */
  readonly notes: readonly string[];
}

/** The database has content, which may not be replaced. */
export class NotEmpty extends UserError {}

/** How long to wait for a migrator, and after a failure for the server to return, in ms. */
const LOCK_WAIT = 600_000;
const CLEANUP_WAIT = 20_000;
const CLEANUP_INTERVAL = 500;

const ACCESS_DENIED = 1044;

/**
 * @throws UserError for a bad dump or a database that is not empty, and OperationError for a failure. The message says what
 * state the database is in.
 */
export function importDump(options: ImportOptions): Promise<ImportReport> {
  return new Import(options).run();
}

/** A connection that holds the migration locks. */
interface Locked extends DatabaseTarget {
  readonly session: ByteSession;
  readonly schemas: Schemas;
  readonly isCluster: boolean;
}

class Import {
  readonly #options: ImportOptions;
  readonly #notes = new Set<string>();
  readonly #note = (text: string): void => void this.#notes.add(text);
  #stage: 'checking' | 'loading' | 'switching' | 'done' = 'checking';
  #isInPlace = false;
  /** What messages call the file that is being read. */
  #file: string;
  #loaded: Omit<ImportReport, 'notes' | 'dropped'> | undefined;
  #dropped: readonly string[] = [];

  constructor(options: ImportOptions) {
    this.#options = options;
    this.#file = options.name;
  }

  async run(): Promise<ImportReport> {
    const { signal, hurried } = this.#options;
    let failure: unknown;
    let isClean = true;
    try {
      await this.#locked(signal, LOCK_WAIT, (locked) => this.#import(locked));
    } catch (error) {
      failure = error;
      // The connection may be lost, or in any state, so the cleanup has its own.
      const cleanUp = (): Promise<boolean> =>
        this.#locked(hurried, CLEANUP_WAIT, (locked) => this.#cleanUp(locked)).then(
          () => true,
          () => false,
        );
      const patience = { interval: CLEANUP_INTERVAL, timeout: CLEANUP_WAIT, signal: hurried };
      isClean = this.#stage === 'checking' || (await pollUntil(cleanUp, patience)) === true;
    }
    if (this.#stage !== 'done' || this.#loaded === undefined) throw this.#explained(failure, isClean);
    if (!isClean) this.#note('The old tables could not be dropped. The next import drops them.');
    return { ...this.#loaded, dropped: this.#dropped, notes: [...this.#notes] };
  }

  #locked(signal: AbortSignal, waitMs: number, work: (locked: Locked) => Promise<unknown>): Promise<void> {
    const { url, progress } = this.#options;
    return withTarget({ url, signal }, async (target) => {
      try {
        await using locks = await holdLocks(target, { url, signal, progress, waitMs });
        const { isCluster } = locks;
        if (isCluster) await locks.takeLease();
        const session = new ByteSession(target.connection);
        await session.run(OWN_SETTINGS);
        await work({ ...target, session, isCluster, schemas: schemasOf(target.database) });
      } catch (error) {
        throw error instanceof UserError ? error : new OperationError(printable(messageOf(error)));
      }
    });
  }

  async #import(locked: Locked): Promise<void> {
    const { session, schemas } = locked;
    await this.#options.check?.(locked);
    const { state } = await settle(session, schemas);
    await removeSchemas(session, schemas);
    const text = `an interrupted import has been ${state === 'switched' ? 'completed' : 'undone'}`;
    if (state !== 'untouched') this.#options.progress({ kind: 'note', text });
    await this.#begin(locked);
    const events = await this.#load(locked);
    await this.#options.compare?.({ ...locked, database: toText(this.#loadedSchema(schemas)) });
    this.#options.signal.throwIfAborted();
    if (this.#isInPlace) {
      await finishInPlace(session, schemas.database, events);
      this.#stage = 'done';
      return;
    }
    await this.#findDropped(locked, events);
    if (this.#options.dryRun === true) {
      await removeSchemas(session, schemas);
      this.#stage = 'done';
      return;
    }
    this.#stage = 'switching';
    await switchTables(session, schemas, events);
    const error = await this.#cleanUp(locked);
    if (error !== undefined)
      throw new DumpProblem(
        `the server rejected an event or another object: ${printable(messageOf(error))}. Correct it in the file`,
      );
  }

  async #findDropped(locked: Locked, events: readonly StoredObject[]): Promise<void> {
    const { progress, dryRun } = this.#options;
    const loaded = [
      ...(await contentOf(locked.session, locked.schemas.staging)),
      ...events.map(({ name }) => toText(name)),
    ];
    const kept = new Set([...loaded, ...ownTables, ...ledgerTables]);
    // The database may have been filled meanwhile.
    this.#dropped = (await this.#replaceableContent(locked)).filter((name) => !kept.has(name));
    const text = `${dryRun === true ? 'would drop' : 'dropping'} what the dump lacks: ${printable(this.#dropped.join(', '))}`;
    if (this.#dropped.length > 0) progress({ kind: 'note', text });
  }

  /** Makes the application's database the current one, and returns what it contains. */
  async #replaceableContent({ session, schemas, database }: Locked): Promise<string[]> {
    await session.run(`USE ${quotedName(schemas.database)}`);
    const content = await contentOf(session, schemas.database);
    if (content.length === 0 || this.#options.replace === true) return content;
    throw new NotEmpty(
      content.includes(PLAN_TABLE)
        ? `${database} has what an interrupted import left. Add --replace to drop all of it first`
        : `${database} is not empty: it has ${printable(listed(content))}. ` +
            'Add --replace to replace all of it with the dump, and keep a copy first with: holdfast database dump FILE',
    );
  }

  /** Creates the schema that the dump is loaded into, and makes it the current database. */
  async #begin(locked: Locked): Promise<void> {
    const { session, schemas, database } = locked;
    const content = await this.#replaceableContent(locked);
    const isLeftOver = content.includes(PLAN_TABLE);
    await undoInPlace(session, schemas.database);
    const collation = await defaultCollation(session, schemas.database);
    this.#stage = 'loading';
    try {
      await session.run(`CREATE DATABASE ${quotedName(schemas.replaced)}`);
      await session.run(`CREATE DATABASE ${quotedName(schemas.staging)}`);
    } catch (error) {
      if (refusalNumber(error) !== ACCESS_DENIED) throw error;
      if (content.length > 0 && !isLeftOver) throw new UserError(`--replace ${stagingAdvice(database)}`);
      if (this.#options.dryRun === true) throw new UserError(`--dry-run ${stagingAdvice(database)}`);
      this.#isInPlace = true;
      return beginInPlace(session);
    }
    await session.run(`USE ${quotedName(schemas.staging)}`);
    await session.run(collation.sql);
  }

  #loadedSchema({ database, staging }: Schemas): string {
    return this.#isInPlace ? database : staging;
  }

  async #load({
    session,
    schemas,
    connection,
    database,
    isCluster,
  }: Locked): Promise<readonly StoredObject[]> {
    const { source, signal, database: requested, allowNoPrimaryKey = false } = this.#options;
    const schema = this.#loadedSchema(schemas);
    const topology = isCluster ? 'galera' : await readOwnTopology(connection);
    const settings = {
      signal,
      database: schemas.database,
      schema,
      requested: requested === undefined ? undefined : toBytes(requested),
      needsInnodb: topology !== undefined,
      note: this.#note,
    };
    const { rows, events, hasDatabaseDefaults } = await this.#read(session, settings);
    // A ledger that is found in place is the application's own.
    const tables = (await tableNames(session, schema)).filter(
      (name) => !this.#isInPlace || !ledgerTables.includes(name),
    );
    if (tables.length > 0 || !('scripts' in source)) requireWholeDump(tables);
    const loaded = { connection, database: toText(schema) };
    // Holdfast's own dump names any unusual default, and its journal has a fingerprint of it.
    if (!hasDatabaseDefaults && !tables.includes(journalTable))
      await adoptTableCollation(session, schema, { hasEvents: events.length > 0, note: this.#note });
    if (topology !== undefined)
      (await tableWarnings(loaded, topology, allowNoPrimaryKey)).forEach(this.#note);
    this.#loaded = {
      database,
      tables: tables.filter((name) => !ownTables.includes(name) && name !== PLAN_TABLE).length,
      rows,
      history: await this.#history(loaded, tables, events),
      hasLedger: tables.includes(itemTable),
    };
    return events;
  }

  async #history(
    loaded: Pick<DatabaseTarget, 'connection' | 'database'>,
    tables: readonly string[],
    events: readonly StoredObject[],
  ): Promise<ImportReport['history']> {
    if (tables.includes(journalTable)) return 'holdfast';
    if ((await findForeignTables(loaded.connection, loaded.database)).length > 0) return 'other';
    if (this.#options.precedesMigrations !== true) return 'none';
    await markAsBase(loaded, events);
    return 'holdfast';
  }

  #read(session: ByteSession, settings: Omit<LoadOptions, 'text'>): Promise<Loaded> {
    const { source, name } = this.#options;
    return 'scripts' in source
      ? loadScripts(session, source, settings, (file) => (this.#file = file ?? name))
      : loadDump(session, { ...settings, text: dumpText(source, this.#note) });
  }

  /** @returns the server's error if the switch had to be undone */
  async #cleanUp({ session, schemas }: Locked): Promise<unknown> {
    if (this.#isInPlace) await undoInPlace(session, schemas.database);
    const { state, error } = await settle(session, schemas);
    if (state === 'switched') this.#stage = 'done';
    await removeSchemas(session, schemas);
    return error;
  }

  #explained(error: unknown, isClean: boolean): Error {
    const { signal, compare } = this.#options;
    const name = this.#file;
    const isDamaged = this.#isInPlace || this.#stage === 'switching';
    const left = isDamaged
      ? 'The database may be incomplete. Run the import again, which repairs that first.'
      : 'The database is unchanged. The next import removes what this one has loaded beside it.';
    const state = `\n${isClean ? 'Nothing was imported, and the database is unchanged.' : left}`;
    if (signal.aborted) return new OperationError(`the import was interrupted${state}`);
    if (error instanceof DumpProblem)
      return new UserError(
        `${name}${error.line === undefined || compare !== undefined ? '' : `:${error.line}`}: ${error.message}${state}`,
      );
    return error instanceof UserError
      ? error
      : new OperationError(`${messageOf(error)}${this.#stage === 'checking' ? '' : state}`);
  }
}

/** The record is switched in together with the tables, so an interruption cannot separate them. */
async function markAsBase(
  { connection, database }: Pick<DatabaseTarget, 'connection' | 'database'>,
  events: readonly StoredObject[],
): Promise<void> {
  const objects = [
    ...(await readObjectNames(connection, database)),
    ...events.map(({ name }) => `event ${toText(name)}`),
  ];
  await prepareForeignObjects(connection, database);
  await writeForeignObjects(connection, database, {
    objects,
    by: 'Holdfast',
    reason: INITIAL_DATA,
  });
}

/**
 * An account on an external server may be unable to create a staging schema. A dump is then loaded into the empty
 * database itself. A marker table says that everything else in it belongs to an unfinished import.
 */
async function beginInPlace(session: ByteSession): Promise<void> {
  await session.run(`CREATE TABLE ${PLAN_TABLE} (id INT PRIMARY KEY) ENGINE = InnoDB`);
}

async function finishInPlace(
  session: ByteSession,
  database: string,
  events: readonly StoredObject[],
): Promise<void> {
  await installObjects(session, database, [...(await readObjects(session, database)), ...events]);
  await session.run(`DROP TABLE ${PLAN_TABLE}`);
}

/** Empties the database if it has the marker, whose collation is the default that the database had before. */
async function undoInPlace(session: ByteSession, database: string): Promise<void> {
  const [collation] = await session.column(
    `SELECT TABLE_COLLATION FROM information_schema.TABLES WHERE TABLE_SCHEMA = ${literal(database)} AND TABLE_NAME = '${PLAN_TABLE}'`,
  );
  if (collation === undefined) return;
  await dropObjects(session, await objectNames(session, database));
  await session.run(`ALTER DATABASE COLLATE ${collation}`);
  const kept = [PLAN_TABLE, ...LEASE_TABLES, ...ledgerTables];
  const tables = (await tableNames(session, database)).filter((name) => !kept.includes(name));
  for (const name of [...tables, PLAN_TABLE]) await session.run(`DROP TABLE ${quotedName(name)}`);
}

/**
 * The parameters and variables of a routine take the database's default collation, and cannot be compared with a column that has
 * another one of the same character set. Most dumps do not name that default, so it is inferred from their tables.
 * Changes only a schema that has routines, triggers or events.
 */
async function adoptTableCollation(
  session: ByteSession,
  schema: string,
  { hasEvents, note }: { readonly hasEvents: boolean; readonly note: (text: string) => void },
): Promise<void> {
  const [, ...objects] = await readObjects(session, schema);
  if (!hasEvents && objects.every(({ type }) => type === 'VIEW')) return;
  // A binary collation can be compared with any other.
  const [{ name, current } = {}] = await session.rows(
    `SELECT TABLE_COLLATION AS name, @@collation_database AS current FROM information_schema.TABLES
     WHERE TABLE_SCHEMA = ${literal(schema)} AND SUBSTRING_INDEX(TABLE_COLLATION, '_', 1) = @@character_set_database
     AND TABLE_COLLATION NOT LIKE '%bin' AND TABLE_NAME NOT LIKE 'holdfast%'
     GROUP BY 1 ORDER BY COUNT(*) DESC, TABLE_COLLATION <> @@collation_database, 1 LIMIT 1`,
  );
  if (typeof name !== 'string' || name === current) return;
  await installObjects(session, schema, [setting(`ALTER DATABASE COLLATE ${name}`), ...objects]);
  note(
    `The dump names no default collation, so the database and its routines took that of its tables, ${name}.`,
  );
}
