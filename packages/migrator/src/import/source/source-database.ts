/**
 * Reads a running MariaDB or MySQL as a dump, and then compares the loaded rows with the same snapshot. `mariadb-dump` could not do
 * that, because its snapshot ends with it.
 */
import { randomUUID } from 'node:crypto';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { messageOf, OperationError, UserError } from '@holdfast/base';
import { listed, printable } from '@holdfast/base/text';
import { streamRows } from '@holdfast/mariadb';
import {
  checksumOf,
  columnOf,
  isSameChecksum,
  listTables,
  readColumns,
  type ListedTable,
  type Queryable,
} from '@holdfast/mariadb/compare';
import { quotedName } from '@holdfast/mariadb/sql';
import { connect, type DatabaseTarget } from '../../connection/connect.ts';
import { ByteSession, OWN_SETTINGS } from '../byte-session.ts';
import { toBytes } from '../byte-string.ts';
import { defaultCollation, readDefinitions, type StoredObject } from '../stored-objects.ts';
import { LEASE_TABLES } from '../translator.ts';
import {
  copiedTable,
  inCreationOrder,
  insertHead,
  rowWriter,
  selectRows,
  type CopiedTable,
} from './copy-statements.ts';
import { differingSettings, readSettings, settingsAdvice } from './server-settings.ts';

/** The source waits an hour for a slow import. A comment with a version of MySQL is skipped by MariaDB, and the reverse. */
const SETTINGS =
  "SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = '', sql_quote_show_create = 1, sql_big_selects = 1, net_write_timeout = 3600, " +
  'wait_timeout = 600 /*!50708 , max_execution_time = 0 */ /*M!100101 , max_statement_time = 0 */';

/** An INSERT is at most this long unless it has only one row, in bytes. */
const STATEMENT_BYTES = 512 * 1024;

const NEEDED = ['SELECT', 'SHOW VIEW', 'TRIGGER', 'EVENT'];
/** Each of these lists the routines. Reading one of another account takes more, but that failure is not silent. */
const FOR_ROUTINES = ['EXECUTE', 'ALTER ROUTINE', 'CREATE ROUTINE', 'SHOW_ROUTINE'];

export class SourceDatabase implements Disposable {
  readonly notes: string[] = [];
  readonly #source: DatabaseTarget;
  readonly #text: Queryable;
  readonly #bytes: ByteSession;
  readonly #tables: CopiedTable[] = [];

  private constructor(source: DatabaseTarget) {
    this.#source = source;
    this.#text = queryable(source.connection);
    this.#bytes = new ByteSession(source.connection);
  }

  /** Throws like `connect`. */
  static async open(url: string, signal: AbortSignal, socketPath?: string): Promise<SourceDatabase> {
    return new SourceDatabase(await connect(url, signal, socketPath));
  }

  /**
   * Call it before `dump`. The settings belong to the server, and so to holdfast.yaml, which an import does not edit.
   * @throws UserError if the application would behave differently on its new server, unless that is accepted
   */
  async checkSettings({ connection }: Omit<DatabaseTarget, 'cut'>, isAccepted: boolean): Promise<void> {
    const [theirs, ours] = await Promise.all([readSettings(this.#text), readSettings(queryable(connection))]);
    const differences = differingSettings(theirs, ours);
    if (differences.length === 0) return;
    if (!isAccepted) throw new UserError(settingsAdvice(differences));
    this.notes.push(...differences.map(({ text }) => `Warning: ${text}.`));
  }

  /** Takes the snapshot when it is first read. @throws UserError if the account cannot see everything */
  async *dump(): AsyncGenerator<Buffer, void> {
    try {
      for await (const sql of this.#statements()) yield Buffer.from(sql, 'latin1');
    } catch (error) {
      throw error instanceof UserError
        ? error
        : new OperationError(`reading the source failed: ${messageOf(error)}`);
    }
  }

  /** Ends the snapshot. @throws OperationError unless every table has the rows that it has in the source */
  async compare(
    { connection, database: schema }: Omit<DatabaseTarget, 'cut'>,
    onTable: (name: string) => void,
  ): Promise<void> {
    await connection.query("SET time_zone = '+00:00'");
    const differing: string[] = [];
    for (const table of this.#tables.filter(({ kind }) => kind !== 'sequence')) {
      onTable(table.name);
      const [theirs, ours] = await Promise.all([
        checksumOf(this.#text, table, {}),
        checksumOf(queryable(connection), { ...table, schema }, {}),
      ]);
      if (!isSameChecksum(theirs, ours)) differing.push(`${table.name} (${table.engine})`);
    }
    await Promise.all([connection.query(OWN_SETTINGS), this.#bytes.run('ROLLBACK')]);
    if (differing.length > 0)
      throw new OperationError(
        `the copied rows differ from the source in ${listed(differing)}. The snapshot covers only InnoDB, so stop the writes to any other table`,
      );
    this.notes.push(
      'All rows were compared with the snapshot, apart from generated columns and sequences, and are the same. Later writes to the source were not copied.',
    );
  }

  [Symbol.dispose](): void {
    this.#source.cut();
  }

  async *#statements(): AsyncGenerator<string, void> {
    const database = toBytes(this.#source.database);
    await this.#begin();
    const objects = await this.#objects(database);
    const [version] = await this.#bytes.column('SELECT VERSION()');
    yield `-- Server version ${version}\nUSE ${quotedName(database)};\n${(await defaultCollation(this.#bytes, database)).sql};\n`;
    yield "SET @OLD_SQL_MODE = @@sql_mode, sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES', time_zone = '+00:00';\n";
    // A column's default may use a sequence.
    for (const table of this.#tables) if (table.kind === 'sequence') yield await this.#sequence(table);
    for (const table of this.#tables) if (table.kind !== 'sequence') yield* this.#table(table);
    const end = `;${randomUUID()}`;
    for (const { settings, sql } of objects)
      yield `${settings};\nDELIMITER ${end}\n${sql}\n${end}\nDELIMITER ;\n`;
    yield 'SET sql_mode = @OLD_SQL_MODE;\n';
  }

  async #begin(): Promise<void> {
    const { database } = this.#source;
    await this.#bytes.run(SETTINGS);
    const missing = missingPrivileges(await this.#bytes.column('SHOW GRANTS'), toBytes(database));
    if (missing.length > 0)
      throw new UserError(
        `the source would hide objects from this account. Grant it ${missing.join(', ')} on ${printable(quotedName(database))}.*, or use an administrator's`,
      );
    const tables = await listTables(this.#text, database);
    await this.#bytes.run('SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ');
    await this.#bytes.run('START TRANSACTION WITH CONSISTENT SNAPSHOT');
    for (const table of tables)
      if (!LEASE_TABLES.includes(table.name)) this.#tables.push(await this.#describe(table));
    if (JSON.stringify(await listTables(this.#text, database)) !== JSON.stringify(tables))
      throw new Error('its tables have changed while the snapshot began. Run the import again');
    const unsafe = tables.filter(({ engine }) => engine !== 'InnoDB').map(({ name }) => name);
    if (unsafe.length > 0)
      this.notes.push(
        `Warning: the snapshot covers only InnoDB, so the copy may have later writes to ${printable(listed(unsafe))}.`,
      );
  }

  async #describe(table: ListedTable): Promise<CopiedTable> {
    // A snapshot does not cover definitions. This takes a metadata lock, which holds schema changes back until it ends.
    await this.#text.rows(`SELECT 1 FROM ${quotedName(table.name)} LIMIT 0`);
    const columns = (await readColumns(this.#text, table))
      .filter(
        (row) =>
          !/(?:STORED|VIRTUAL) GENERATED/.test(String(row['EXTRA'])) || columnOf(row).role.startsWith('row'),
      )
      .map(columnOf);
    if (!columns.some(({ role, type }) => role === 'row start' && type === 'bigint'))
      return copiedTable(table, columns);
    this.notes.push(
      `Warning: the history of ${printable(table.name)} was left out, because it has the source's transaction ids.`,
    );
    return copiedTable(
      { ...table, kind: 'table' },
      columns.filter(({ role }) => role === 'stored'),
    );
  }

  async #objects(database: string): Promise<StoredObject[]> {
    return inCreationOrder(
      await readDefinitions(
        this.#bytes,
        database,
        "so the source does not show it. Use an administrator's account",
      ),
    );
  }

  async #definition(type: string, name: string): Promise<string> {
    const [row] = await this.#bytes.rows(`SHOW CREATE ${type} ${toBytes(quotedName(name))}`);
    return `${row?.['Create Table']};\n`;
  }

  async #sequence({ name }: CopiedTable): Promise<string> {
    const quoted = toBytes(quotedName(name));
    const [state] = await this.#bytes.column(
      `SELECT CONCAT(next_not_cached_value, ', 0, ', cycle_count) FROM ${quoted}`,
    );
    return `${await this.#definition('SEQUENCE', name)}DO SETVAL(${quoted}, ${state});\n`;
  }

  async *#table(table: CopiedTable): AsyncGenerator<string, void> {
    await this.#bytes.run('SET character_set_results = binary');
    yield await this.#definition('TABLE', table.name);
    const head = toBytes(insertHead(table));
    const write = rowWriter(table);
    let sql = '';
    for await (const row of streamRows(this.#source.connection, selectRows(table))) {
      const values = write(row);
      if (sql !== '' && sql.length + values.length > STATEMENT_BYTES) {
        yield `${sql};\n`;
        sql = '';
      }
      sql += (sql === '' ? head : ',') + values;
    }
    if (sql !== '') yield `${sql};\n`;
    await this.#bytes.run('SET character_set_results = utf8mb4');
  }
}

function queryable(connection: Connection): Queryable {
  return { rows: async (sql) => (await connection.query<RowDataPacket[]>(sql))[0] };
}

/**
 * A server hides the tables, triggers, events and routines that an account has no privilege for, so a copy would lack them.
 * @param grants the rows of SHOW GRANTS
 */
function missingPrivileges(grants: readonly string[], database: string): string[] {
  const held = privilegesOn(grants, database);
  if (held.includes('ALL PRIVILEGES')) return [];
  const seesRoutines =
    FOR_ROUTINES.some((one) => held.includes(one)) || privilegesOn(grants, '').includes('SELECT');
  return [...NEEDED.filter((one) => !held.includes(one)), ...(seesRoutines ? [] : ['EXECUTE'])];
}

function privilegesOn(grants: readonly string[], database: string): string[] {
  return grants.flatMap((grant) => {
    const [, list, pattern = '%'] = /^GRANT ([A-Z_, ]+) ON (?:\*|`((?:[^`]|``)+)`)\.\* TO /.exec(grant) ?? [];
    return list !== undefined && isLike(database, pattern.replaceAll('``', '`')) ? list.split(/, ?/) : [];
  });
}

function isLike(name: string, pattern: string): boolean {
  const source = pattern.replaceAll(
    /\\?[^]/g,
    (part) => ({ '%': '.*', _: '.' })[part] ?? part.slice(-1).replace(/\W/, '\\$&'),
  );
  return new RegExp(`^${source}$`).test(name);
}
