/** Copies the rows of a table from one server to another, bit for bit and with their history. A dump would round FLOAT values. */
import { createConnection, type Connection } from 'mysql2/promise';
import { noteStreamed } from '@holdfast/base/files';
import { streamRows, type RawRow, type ServerRow, type ServerSession } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';

export interface CopiedColumn {
  readonly name: string;
  readonly expression: string;
  /** Its values are stored as the bytes that are read. Others are parsed from text. */
  readonly isBytes: boolean;
  /** A number in quotes could be taken for the name of an ENUM's member, or for a BIT's bytes. */
  readonly isNumber: boolean;
}

export interface RowSource {
  readonly columns: readonly CopiedColumn[];
  /** `transactions` is a history by transaction ids, which mean nothing to another server. */
  readonly history: 'none' | 'time' | 'transactions';
}

/** Both sessions read and write times in UTC, and accept whatever a table can hold. */
export const COPY_SESSION = `SET SESSION time_zone = '+00:00', sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES',
  check_constraint_checks = 0, sql_quote_show_create = 1`;

const BATCH_BYTES = 512 * 1024;
/** A larger value is sent by itself, because in hex it might not fit the live server's `max_allowed_packet`. */
const MAX_LITERAL_BYTES = 8 * 1024;

export async function describeRows(session: ServerSession, table: string): Promise<RowSource> {
  const where = 'WHERE TABLE_SCHEMA = DATABASE() AND BINARY TABLE_NAME = ?';
  const all = await session.rows(
    `SELECT COLUMN_NAME AS name, DATA_TYPE AS type, GENERATION_EXPRESSION AS generated FROM information_schema.COLUMNS ${where}
     ORDER BY ORDINAL_POSITION`,
    [table],
  );
  const [{ kind } = {}] = await session.rows(
    `SELECT TABLE_TYPE AS kind FROM information_schema.TABLES ${where}`,
    [table],
  );
  const stored = all.filter(({ generated }) => generated === null);
  if (kind !== 'SYSTEM VERSIONED') return { columns: stored.map(columnOf), history: 'none' };
  const period = all.filter(({ generated }) => /^ROW (?:START|END)$/.test(String(generated)));
  if (period.some(({ type }) => type !== 'timestamp'))
    return { columns: stored.map(columnOf), history: 'transactions' };
  const implicit = ['row_start', 'row_end'].map((name) => ({ name, type: 'timestamp' }));
  return {
    columns: [...stored, ...(period.length === 0 ? implicit : period)].map(columnOf),
    history: 'time',
  };
}

function columnOf(row: ServerRow): CopiedColumn {
  const name = quotedName(String(row['name']));
  const type = String(row['type']);
  const plain = { name, expression: name, isBytes: false, isNumber: false };
  // A DOUBLE is printed with all the digits that tell it from its neighbors.
  if (/^(?:float|double)$/.test(type)) return { ...plain, expression: `CAST(${name} AS DOUBLE)` };
  if (/^(?:enum|set|bit)$/.test(type))
    return { ...plain, expression: `CAST(${name} AS UNSIGNED)`, isNumber: true };
  return {
    ...plain,
    isBytes: !/int$|^(?:decimal|date|datetime|time|timestamp|year|inet[46]|uuid)$/.test(type),
  };
}

export interface CopyRequest extends RowSource {
  /** The scratch server, and the live one's session, which has run `COPY_SESSION`. */
  readonly from: { readonly socketPath: string; readonly user: string; readonly database: string };
  readonly to: Connection;
  /** The table has this name on both. */
  readonly table: string;
  readonly onRows: (rows: number) => void;
  readonly signal: AbortSignal;
}

export async function copyRows(request: CopyRequest): Promise<void> {
  const { columns, history, to, table, onRows, signal } = request;
  if (history === 'time') await to.query('SET SESSION system_versioning_insert_history = ON');
  const insert = `INSERT INTO ${quotedName(table)} (${columns.map(({ name }) => name).join()}) VALUES `;
  const batch = new Batch(to, insert);
  let rows = 0;
  for await (const values of rowsOf(request)) {
    signal.throwIfAborted();
    if (await batch.add(values, columns)) onRows(rows);
    rows += 1;
  }
  await batch.send();
}

async function* rowsOf({ from, table, columns, history }: CopyRequest): AsyncGenerator<RawRow, void> {
  const source = await createConnection(from);
  try {
    source.on('error', () => undefined);
    await source.query(`${COPY_SESSION}, character_set_results = binary, net_write_timeout = 86400`);
    const list = columns.map(({ expression }) => expression).join() || 'NULL';
    const sql = `SELECT ${list} FROM ${quotedName(table)}${history === 'time' ? ' FOR SYSTEM_TIME ALL' : ''}`;
    yield* streamRows(source, sql);
  } finally {
    source.destroy();
  }
}

class Batch {
  readonly #connection: Connection;
  readonly #insert: string;
  readonly #rows: string[] = [];
  #bytes = 0;
  #variables = 0;

  constructor(connection: Connection, insert: string) {
    this.#connection = connection;
    this.#insert = insert;
  }

  /** @returns whether the batch was sent */
  async add(values: RawRow, columns: readonly CopiedColumn[]): Promise<boolean> {
    const literals: string[] = [];
    for (const [index, column] of columns.entries()) {
      const value = values[index] ?? null;
      this.#bytes += (value?.length ?? 0) + 8;
      literals.push(
        value !== null && value.length > MAX_LITERAL_BYTES
          ? await this.#variable(value)
          : literalOf(value, column),
      );
    }
    this.#rows.push(`(${literals.join()})`);
    if (this.#bytes < BATCH_BYTES) return false;
    await this.send();
    return true;
  }

  async #variable(value: Buffer): Promise<string> {
    this.#variables += 1;
    const name = `@value${this.#variables}`;
    noteStreamed(value);
    await this.#connection.execute(`SET ${name} = ?`, [value]);
    return name;
  }

  async send(): Promise<void> {
    if (this.#rows.length > 0) await this.#connection.query(this.#insert + this.#rows.splice(0).join());
    this.#bytes = 0;
    this.#variables = 0;
  }
}

function literalOf(value: Buffer | null, { isBytes, isNumber }: CopiedColumn): string {
  if (value === null) return 'NULL';
  if (isNumber) return value.toString();
  return `${isBytes ? '_binary' : '_latin1'} x'${value.toString('hex')}'`;
}
