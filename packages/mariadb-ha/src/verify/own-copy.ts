/** Answers the primary's questions about this member's copy of the data. */
import { join } from 'node:path';
import pLimit from 'p-limit';
import * as z from 'zod';
import { OperationError } from '@holdfast/base';
import { isMissing, readIfThere, writeFileSafely } from '@holdfast/base/files';
import { errorNumber, storedDatabases, type ServerSession } from '@holdfast/mariadb';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import {
  checksumOf,
  describeTable,
  listTables,
  objectDefinitions,
  tableDefinition,
  whyServerDependent,
  type Checksum,
  type Circumstances,
  type ComparedTable,
  type Queryable,
} from '@holdfast/mariadb/compare';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { hexText, qualifiedName, type TableName } from '@holdfast/mariadb/sql';
import { serverPaths } from '../server/server-config.ts';
import { ComparingSession } from './comparing-session.ts';
import { inherited, type Lineage } from './lineage.ts';
import { nameOf, type Ask, type FiledTable, type Question, type RepairOutcome } from './questions.ts';
import { isBroken, NO_SUCH_TABLE } from './table-errors.ts';
import { TableMarks } from './table-marks.ts';

/** How long a server gets to apply the primary's writes, in seconds. A comparison makes no progress while it lags further. */
const CATCH_UP_SECONDS = 5;
/** A comparison after a schema change may interrupt one of all tables. */
const KEPT_DESCRIPTIONS = 2;

export interface OwnCopyDependencies {
  /** The server's own folder. */
  readonly folder: string;
  readonly database: string;
  readonly connect: () => Promise<ServerSession>;
  readonly topology: () => SeveralServers;
  readonly lastRepair: () => RepairOutcome | undefined;
  /** The run id of the server's last start. */
  readonly runId: () => string | undefined;
}

type Asking<Kind> = Extract<Question, { ask: Kind }>;

/** Galera applies a schema change on all servers at once, so it may not have finished here. */
const APPLYING = `SELECT INFO AS statement FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND INFO LIKE '%ALTER%'`;

export class OwnCopy {
  readonly session: ComparingSession;
  readonly marks: TableMarks;
  readonly #deps: OwnCopyDependencies;
  readonly #file: string;
  readonly #described = new Map<string, ComparedTable>();
  #lineage: Promise<Lineage> | undefined;
  /** The questions that use the session take turns. */
  readonly #inTurn = pLimit(1);
  #hasSnapshot = false;

  constructor(deps: OwnCopyDependencies) {
    this.#deps = deps;
    this.#file = join(deps.folder, 'compared-tables.json');
    this.session = new ComparingSession(deps.connect);
    this.marks = new TableMarks(serverPaths(deps.folder).data, () => this.#schemas(), deps.runId);
  }

  /** Only these schemas are compared. An import's tables are, once they have been moved into the application's. */
  async #schemas(): Promise<string[]> {
    const { folder, database } = this.#deps;
    const stored = await storedDatabases(serverPaths(folder).data, database).catch((error: unknown) => {
      if (isMissing(error)) return [database];
      throw error;
    });
    return [...stored, DRILL_SCHEMA];
  }

  readonly ask = ((question: Question): Promise<unknown> => {
    if (question.ask === 'survey') return this.#survey();
    if (question.ask === 'remember') return this.#remember(question.lineage);
    return this.#inTurn(() => this.#read(question));
  }) as Ask;

  /** Call it before the server's first start, when all tables that there are come from an earlier release. */
  lineage(): Promise<Lineage> {
    this.#lineage ??= this.#load();
    return this.#lineage;
  }

  async #load(): Promise<Lineage> {
    try {
      const stored = await readIfThere(this.#file);
      if (stored !== undefined) return z.record(z.string(), z.string()).parse(JSON.parse(stored));
    } catch {
      // A damaged file is treated like a missing one.
    }
    const lineage = inherited(await this.marks.all().catch(() => ({})));
    await writeFileSafely(this.#file, JSON.stringify(lineage)).catch(() => undefined);
    return lineage;
  }

  async #survey(): Promise<unknown> {
    return { marks: await this.marks.all(), lineage: await this.lineage(), repair: this.#deps.lastRepair() };
  }

  async #remember(lineage: Lineage): Promise<null> {
    this.#lineage = Promise.resolve(lineage);
    await writeFileSafely(this.#file, JSON.stringify(lineage));
    return null;
  }

  async #read(question: Asking<'definitions' | 'table' | 'snapshot' | 'rows'>): Promise<unknown> {
    if (question.ask === 'rows' && question.inSnapshot === true) return this.#rowsInSnapshot(question);
    await this.#endSnapshot();
    await this.reach(question.position);
    switch (question.ask) {
      case 'definitions':
        return this.#definitions();
      case 'table':
        return this.#table(question.table);
      case 'rows':
        return this.#rows(question);
      case 'snapshot':
        this.#hasSnapshot = true;
        await this.session.rows('START TRANSACTION WITH CONSISTENT SNAPSHOT');
        return null;
    }
  }

  /** Waits until the server has applied the writes up to a position. */
  async reach(position: string): Promise<void> {
    if (this.#deps.topology() === 'galera')
      await this.session.rows('SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1');
    if (position === '') return;
    const [row] = await this.session.rows(
      `SELECT MASTER_GTID_WAIT('${position}', ${CATCH_UP_SECONDS}) AS late`,
    );
    if (Number(row?.['late']) !== 0) throw new OperationError('it lags behind the primary');
  }

  /** Returns the position that another server has to reach to have every write of this one. */
  async position(): Promise<string> {
    if (this.#deps.topology() === 'galera') return '';
    const [row] = await this.session.rows('SELECT @@gtid_binlog_pos AS position');
    return /(?:^|,)(0-\d+-\d+)/.exec(String(row?.['position']))?.[1] ?? '';
  }

  /** Returns the tables and sequences, ordered by their files. */
  async tables(session: Queryable = this.session): Promise<FiledTable[]> {
    const tables: FiledTable[] = [];
    for (const schema of await this.#schemas())
      for (const table of await listTables(session, schema))
        tables.push({
          ...table,
          file: `${await fileName(session, schema)}/${await fileName(session, table.name)}`,
        });
    return tables.toSorted((one, other) => (one.file < other.file ? -1 : 1));
  }

  /**
   * Returns whether a schema change that has not been compared yet may have given this server other values than the primary.
   * @param session one that no comparison keeps busy
   */
  async hasUncomparedValues(session: Queryable): Promise<boolean> {
    const isGalera = this.#deps.topology() === 'galera';
    if (isGalera && (await isApplyingDependentChange(session))) return true;
    const marks = await this.marks.all();
    const lineage = await this.lineage();
    const changed = new Set(Object.keys(marks).filter((file) => lineage[marks[file] ?? ''] === undefined));
    for (const table of changed.size === 0 ? [] : await this.tables(session))
      if (changed.has(table.file) && (await mayHaveOwnValues(session, table, { isGalera }))) return true;
    return false;
  }

  async describe(table: FiledTable, definition: string): Promise<ComparedTable> {
    const key = `${table.file} ${definition}`;
    const described = this.#described.get(key) ?? (await describeTable(this.session, table));
    this.#described.delete(key);
    this.#described.set(key, described);
    for (const old of [...this.#described.keys()].slice(0, -KEPT_DESCRIPTIONS)) this.#described.delete(old);
    return described;
  }

  /** The definition is read first, since that waits for a schema change that has replaced the file but is not logged yet. */
  async #table(table: FiledTable): Promise<unknown> {
    this.#described.clear();
    try {
      const definition = await tableDefinition(this.session, table);
      return { definition, mark: await this.marks.of(table.file) };
    } catch (error) {
      if (errorNumber(error) === NO_SUCH_TABLE) return {};
      throw error;
    }
  }

  async #definitions(): Promise<unknown> {
    const digests: (readonly [string, string])[] = [];
    const unreadable = (error: unknown): string => {
      if (isBroken(error)) return 'unreadable';
      throw error;
    };
    for (const table of await this.tables())
      digests.push([nameOf(table), await tableDefinition(this.session, table).catch(unreadable)]);
    for (const schema of await this.#schemas())
      for (const [object, digest] of await objectDefinitions(this.session, schema))
        digests.push([objectName(schema, object), digest]);
    return digests;
  }

  async #rows({ table, definition, range }: Asking<'rows'>): Promise<Checksum> {
    return checksumOf(this.session, await this.describe(table, definition), range);
  }

  async #rowsInSnapshot(question: Asking<'rows'>): Promise<Checksum> {
    try {
      const checksum = await this.#rows(question);
      // The session may have been replaced, and then the rows were read at a later position.
      const [row] = await this.session.rows('SELECT @@in_transaction AS open');
      if (Number(row?.['open']) !== 1) throw new OperationError('its snapshot was lost');
      return checksum;
    } finally {
      await this.#endSnapshot();
    }
  }

  async #endSnapshot(): Promise<void> {
    if (this.#hasSnapshot) await this.session.rows('ROLLBACK');
    this.#hasSnapshot = false;
  }
}

async function fileName(session: Queryable, name: string): Promise<string> {
  if (/^\w+$/.test(name)) return name;
  const [row] = await session.rows(`SELECT HEX(CONVERT(${hexText(name)} USING filename)) AS file`);
  return Buffer.from(String(row?.['file']), 'hex').toString();
}

/** Turns `trigger audit` into `trigger shop.audit`. */
function objectName(schema: string, object: string): string {
  if (object === 'database') return `database ${schema}`;
  return object.replace(/^(?:parameter \d+ of )?(?:package body|\w+) /, (kind) => `${kind}${schema}.`);
}

async function isApplyingDependentChange(session: Queryable): Promise<boolean> {
  const running = await session.rows(APPLYING);
  return running.some(
    ({ statement }) => whyServerDependent(String(statement), { isGalera: true }) !== undefined,
  );
}

/**
 * Returns whether the table has rows, and a column whose default each server would compute differently.
 * This lets a replica tell by itself whether a schema change may have given it values of its own. The primary finds that out only by
 * comparing, and may fail before it has. The statement is not known here, so the evidence is what it has left in the table's definition.
 */
async function mayHaveOwnValues(
  session: Queryable,
  table: TableName,
  circumstances: Circumstances,
): Promise<boolean> {
  const columns = await session.rows(
    `SELECT COLUMN_TYPE AS type, COLUMN_DEFAULT AS value FROM information_schema.COLUMNS
     WHERE TABLE_SCHEMA = ${hexText(table.schema)} AND TABLE_NAME = ${hexText(table.name)} AND COLUMN_DEFAULT IS NOT NULL`,
  );
  const isDependent = columns.some(
    ({ type, value }) =>
      whyServerDependent(`ALTER TABLE t ADD c ${String(type)} DEFAULT ${String(value)}`, circumstances) !==
      undefined,
  );
  return isDependent && (await session.rows(`SELECT 1 FROM ${qualifiedName(table)} LIMIT 1`)).length > 0;
}
