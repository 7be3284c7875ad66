/**
 * Finds a statement's plan while its values are still at hand. It uses a connection of its own, because any statement in the client's session
 * would change what `FOUND_ROWS()` and the like return there. MariaDB tells a client nothing about the rows that it has examined, so a
 * quick read is run a second time, in a read-only transaction.
 */
import { total } from '../../../base/latency-buckets.ts';
import type { Examination, PlanStep } from '../../activity/query-figures.ts';
import { textOf, type ClientCommand } from '../command-flight.ts';
import {
  CAPABILITY,
  command,
  COMMAND,
  Fields,
  firstRow,
  resultRows,
  textValues,
} from '../protocol/packets.ts';
import type { ServerConnection } from '../server-connection.ts';
import type { SessionHost, SessionView } from '../session-host.ts';
import { masked } from '../state/mask.ts';
import { ID_AT, LAST_PREPARED } from '../state/prepared-statement.ts';
import type { JournalEntry } from '../state/session-journal.ts';

/** Only a read that took at most this many ms is repeated. */
const REPEATED_UP_TO = 1_000;
const TIMEOUT = 5_000;
const LONGEST_BYTES = 64 * 1024;
/** It waits for no lock, and commits nothing. */
const HARMLESS = `SET SESSION lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, max_statement_time = 2, autocommit = 0,
  slow_query_log = 0, sql_select_limit = DEFAULT, character_set_results = utf8mb4`;
/** In the stricter levels, a read takes locks. */
const ISOLATION = 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED';
const ROWS_READ = "SHOW SESSION STATUS LIKE 'Rows_read'";

const LOCKING =
  /\b(?:for\s+update|lock\s+in\s+share\s+mode)(?:\s+(?:nowait|wait\s+\d+|skip\s+locked))?[\s;]*$/i;
const HAS_EFFECT = /\b(?:for\s+update|share\s+mode|into|sleep|benchmark|nextval|next\s+value|setval)\b/i;
/** To plan a write with another table, the server may read and lock a row. */
const SIMPLE_WRITE = /^\s*(?:update\s+[^,]*?\sset\s|delete\s+from\s[^,]*?(?:\swhere\s|$))/is;
const HAS_OTHER_TABLE = /\b(?:join|select|using)\b/i;

/** Returns the text to explain, unless that might lock or change anything. Pure. */
export function explainable(sql: string, hasEscapes: boolean): { sql: string; isRead: boolean } | undefined {
  const whole = masked(sql, hasEscapes);
  const code = whole.replace(LOCKING, '');
  if (HAS_EFFECT.test(code) || /;\s*\S/.test(whole)) return undefined;
  if (/^[\s(]*(?:select|with)\b/i.test(code))
    return /\bfrom\b/i.test(code) ? { sql: sql.slice(0, code.length), isRead: true } : undefined;
  return SIMPLE_WRITE.test(code) && !HAS_OTHER_TABLE.test(code) ? { sql, isRead: false } : undefined;
}

/** Resolves to undefined after any failure, because the statistics must never disturb the application. */
export function examineStatement(
  host: SessionHost,
  session: SessionView,
  sent: ClientCommand,
  ms: number,
): Promise<Examination | undefined> | undefined {
  const [{ server, login, state, role }, { bytes, statement }] = [session, sent];
  const [password] = host.passwords(login.user);
  if (server === undefined || password === undefined || !isRepeatable(session, sent)) return undefined;
  const target = explainable(statement?.sql ?? textOf(sent), state.hasEscapes);
  if (target === undefined || host.routes.verdict(server.route, role, false) !== 'use') return undefined;
  const settings = parsingSettings(session);
  const execution = statement && Buffer.from(statement.withTypes(bytes));
  const own = host.connect(server.route);
  const timer = setTimeout(() => own.cut('the server does not respond'), TIMEOUT);
  const capabilities = login.capabilities & ~CAPABILITY.multiStatements;
  const examine = async (): Promise<Examination> => {
    await own.logIn({ ...login, capabilities }, password);
    const begin = `START TRANSACTION${target.isRead ? ' READ ONLY' : ''}`;
    for (const sql of [...settings.map(({ setting }) => setting?.sql ?? ''), HARMLESS, ISOLATION, begin])
      await own.query(sql);
    const rows = resultRows(await run(own, `EXPLAIN ${target.sql}`, execution), capabilities);
    const plan = rows.map((row) => stepOf(execution === undefined ? textValues(row) : binaryValues(row)));
    if (!target.isRead || ms > REPEATED_UP_TO)
      return { plan, rows: total(plan.map((step) => step.rows)), isEstimated: true };
    const read = async (): Promise<number> =>
      Number(firstRow((await own.query(ROWS_READ)).bytes, capabilities)[1]);
    const before = await read();
    await run(own, `ANALYZE ${target.sql}`, execution);
    return { plan, rows: (await read()) - before, isEstimated: false };
  };
  return examine()
    .catch(() => undefined)
    .finally(() => {
      clearTimeout(timer);
      own.close(true);
    });
}

function parsingSettings({ state }: SessionView): JournalEntry[] {
  return state.journal.entries.filter(({ setting }) => setting?.affectsParsing === true);
}

/** Under other settings the same text could be another statement, so they must be known. */
function isRepeatable(session: SessionView, { code, bytes, isWhole, traits }: ClientCommand): boolean {
  if (!isWhole || bytes.length > LONGEST_BYTES || code === COMMAND.bulkExecute || traits?.isSuspect !== false)
    return false;
  return (
    session.state.unmovable === undefined &&
    parsingSettings(session).every(({ execution }) => execution === undefined)
  );
}

async function run(server: ServerConnection, sql: string, execution: Buffer | undefined): Promise<Buffer> {
  if (execution === undefined) return (await server.query(sql)).bytes;
  await server.request(command(COMMAND.prepare, sql), 'prepared');
  execution.writeUInt32LE(LAST_PREPARED, ID_AT);
  // It asks for no cursor.
  execution[ID_AT + 4] = 0;
  return (await server.request(execution)).bytes;
}

const EXPLAIN_COLUMNS = 10;

/** In the binary protocol a row has a bitmap of NULLs, from its third bit on. The first column is a BIGINT, and the others are text. */
function binaryValues(row: Buffer): (string | null)[] {
  const fields = new Fields(row, 1);
  const nulls = fields.integer(2);
  return Array.from({ length: EXPLAIN_COLUMNS }, (_, column) => {
    if ((nulls & (4 << column)) !== 0) return null;
    return (column === 0 ? fields.bytes(8) : fields.counted()).toString('latin1');
  });
}

function stepOf(values: readonly (string | null)[]): PlanStep {
  const text = (column: number): string => Buffer.from(values[column] ?? '', 'latin1').toString();
  return {
    table: text(2),
    type: text(3),
    key: text(5),
    rows: Number.parseInt(text(8), 10) || 0,
    extra: text(9),
  };
}
