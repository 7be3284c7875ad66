/**
 * Finds a statement's plan while its values are still at hand. It uses a connection of its own, because any statement in the client's session
 * would change what `FOUND_ROWS()` and the like return there. MariaDB tells a client nothing about the rows that it has examined, so a
 * quick read is run a second time, in a read-only transaction.
 */
import { total } from '@holdfast/base/metrics';
import { hexText } from '@holdfast/mariadb/sql';
import { copySettings } from '../moving/restore-state.ts';
import { withOwnConnection } from '../own-connection.ts';
import { COMMAND, Fields, resultRows, textValues } from '../protocol/packets.ts';
import { textOf, type ClientCommand } from '../read-command.ts';
import type { ServerConnection } from '../server-connection.ts';
import type { SessionHost, SessionView } from '../session-host.ts';
import { masked, piecesOf } from '../state/mask.ts';
import { ID_AT } from '../state/prepared-statement.ts';
import type { SessionState } from '../state/session-state.ts';
import type { SettingsAt } from '../state/settings-log.ts';
import type { Examination, PlanStep } from './query-figures.ts';

/** Only a read that took at most this many ms is repeated. */
const REPEATED_UP_TO = 1_000;
const LONGEST_BYTES = 64 * 1024;
/** It waits for no lock, and commits nothing. */
const HARMLESS = `SET SESSION lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, max_statement_time = 2, autocommit = 0,
  slow_query_log = 0, sql_select_limit = DEFAULT, character_set_results = utf8mb4`;
/** In the stricter levels, a read takes locks. */
const ISOLATION = 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED';
const LOCKING =
  /\b(?:for\s+update|lock\s+in\s+share\s+mode)(?:\s+(?:nowait|wait\s+\d+|skip\s+locked))?[\s;]*$/i;
/** What is built into the server and has an effect. A column's default may draw from a sequence. */
const EFFECT = String.raw`\b(for update|share mode|into|sleep|benchmark|nextval|next value|setval|default|\w+_locks?|\w+_wait)\b|:=`;
const HAS_EFFECT = new RegExp(EFFECT);
/** A write with another table is not explained, because the server may read and lock a row of that table to plan it. */
const SIMPLE_WRITE = /^(?:update [^,]*? set |delete from [^,]*?(?: where |$))/;
const HAS_OTHER_TABLE = /\b(?:join|select|using)\b/;

/** Returns the text to explain, unless that shows that it might lock or change anything. Pure. */
export function explainable(
  whole: string,
  hasEscapes: boolean,
): { sql: string; isRead: boolean } | undefined {
  const sql = whole.slice(0, masked(whole, hasEscapes).replace(LOCKING, '').length);
  const [{ code } = { code: '' }, ...others] = piecesOf(sql, hasEscapes);
  if (others.length > 0 || HAS_EFFECT.test(code)) return undefined;
  if (/^[ (]*(?:select|with)\b/.test(code)) return /\bfrom\b/.test(code) ? { sql, isRead: true } : undefined;
  return SIMPLE_WRITE.test(code) && !HAS_OTHER_TABLE.test(code) ? { sql, isRead: false } : undefined;
}

/** Resolves to undefined after any failure, because the statistics must never disturb the application. */
export function examineStatement(
  host: SessionHost,
  session: SessionView,
  sent: ClientCommand,
  ms: number,
): Promise<Examination | undefined> | undefined {
  const { server, login, state, role } = session;
  const { bytes, statement } = sent;
  const settings = settingsFor(sent, state);
  if (server === undefined || settings === undefined) return undefined;
  const target = explainable(statement?.sql ?? textOf(sent), state.hasEscapes);
  if (target === undefined || host.routes.verdict(server.route, role, false) !== 'use') return undefined;
  // The copy asks for no cursor.
  const execution = statement && Buffer.from(statement.withTypes(bytes)).fill(0, ID_AT + 4, ID_AT + 5);
  return withOwnConnection(host, session, server.route, async (own) => {
    await copySettings(own, settings);
    for (const sql of [HARMLESS, ISOLATION, `START TRANSACTION${target.isRead ? ' READ ONLY' : ''}`])
      await own.query(sql);
    if (await mayRunStoredCode(own, target.sql)) return undefined;
    const rows = resultRows((await own.run(`EXPLAIN ${target.sql}`, execution)).bytes, login.capabilities);
    const plan = rows.map((row) => stepOf(execution === undefined ? textValues(row) : binaryValues(row)));
    if (!target.isRead || ms > REPEATED_UP_TO)
      return { plan, rows: total(plan.map((step) => step.rows)), isEstimated: true };
    const before = await counter(own, 'Rows_read');
    await own.run(`ANALYZE ${target.sql}`, execution);
    return { plan, rows: (await counter(own, 'Rows_read')) - before, isEstimated: false };
  }).catch(() => undefined);
}

/** Under other settings the same text could be another statement, and a temporary table could hide the one that it names. */
function settingsFor(
  { code, bytes, isWhole, traits, statement }: ClientCommand,
  state: SessionState,
): SettingsAt | undefined {
  const isRepeatable =
    isWhole && bytes.length <= LONGEST_BYTES && code !== COMMAND.bulkExecute && traits?.isSuspect === false;
  if (!isRepeatable || state.held !== undefined) return undefined;
  return statement === undefined ? state.parsing : statement.settings;
}

/**
 * Even `EXPLAIN` may run a stored function. Preparing the statement runs none, but a new connection has to look each one up in
 * `mysql.proc`, also those in views, and the server counts that.
 */
async function mayRunStoredCode(own: ServerConnection, sql: string): Promise<boolean> {
  const before = await counter(own, 'Handler_read_key');
  await own.prepare(sql);
  if ((await counter(own, 'Handler_read_key')) !== before) return true;
  if ((await counter(own, 'Opened_views')) === 0) return false;
  const effects = `VIEW_DEFINITION RLIKE ${hexText(EFFECT)} OR LENGTH(VIEW_DEFINITION) = 0`;
  const views = `SELECT 1 FROM information_schema.VIEWS WHERE TABLE_SCHEMA <> 'sys' AND (${effects}) LIMIT 1`;
  return (await own.rows(views)).length > 0;
}

async function counter(own: ServerConnection, name: string): Promise<number> {
  return Number((await own.row(`SHOW SESSION STATUS LIKE '${name}'`))[1]);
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
