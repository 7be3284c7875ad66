/**
 * The procedure that the SQL proxy calls for a session that continues on this server. It needs the administrator's privileges, to
 * keep the session's `CONNECTION_ID()` and to read the schema's stored code.
 *
 * MariaDB does not report all that a routine, trigger or view leaves in a session. If any stored code could have left something that
 * nobody has seen, the procedure fails, and the proxy closes the connection.
 */
import { adminUser, hexText, quotedName } from '../accounts.ts';
import type { Doubt } from './state/session-state.ts';

const PROCEDURE = 'mysql.holdfast_resume';
/** The code of the error that the procedure raises. */
export const MAY_HAVE_STATE = 1644;

/** The server reports these, unless the statement fails afterwards. */
const REPORTED = String.raw`\bTEMPORARY\b|\bPREPARE\b|\bSET\s+(@@|SESSION\b|LOCAL\b|NAMES\b)`;
/** It never reports these, and after a crash nobody can ask it. The last ones would read what the old server has taken with it. */
const UNREPORTED = String.raw`\bGET_LOCK\b|@\S+\s*:=|\bINTO\s+(\S+\s*,\s*)*@|\b(CALL|DIAGNOSTICS)\b[^;]*@|\bEXECUTE\b|\b(LAST_INSERT_ID|LASTVAL|PREVIOUS\s+VALUE)\b`;

/** Returns the single-line statements that create it. Every account may call it, because it only affects its own session. */
export function resumeProcedureSql(database: string): string[] {
  const schema = hexText(database);
  const code = [
    `SELECT ROUTINE_DEFINITION AS code, ROUTINE_TYPE = 'PROCEDURE' AS is_procedure FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA = ${schema}`,
    `SELECT ACTION_STATEMENT, FALSE FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = ${schema}`,
    `SELECT VIEW_DEFINITION, FALSE FROM information_schema.VIEWS WHERE TABLE_SCHEMA = ${schema}`,
  ].join(' UNION ALL ');
  const has = (pattern: string): string =>
    `CONVERT(code USING utf8mb4) RLIKE ${hexText(`(?i)${pattern}`)} COLLATE utf8mb4_bin`;
  // A function or a trigger may call any procedure.
  const reasons = [
    `has_crashed AND ${has(UNREPORTED)}`,
    `has_crashed AND lacks_report AND ${has(String.raw`\bSET\s+@`)}`,
    `lacks_report AND (has_called OR NOT is_procedure) AND ${has(REPORTED)}`,
    `lacks_report AND NOT is_procedure AND ${has(String.raw`\bCALL\b`)} AND EXISTS (SELECT 1 FROM definitions WHERE ${has(REPORTED)})`,
  ];
  const found = `WITH definitions AS (${code}) SELECT 1 FROM definitions WHERE ${reasons.join(' OR ')}`;
  const check = `IF EXISTS (${found}) THEN SIGNAL SQLSTATE '45000'; END IF`;
  const body = `BEGIN IF has_crashed OR lacks_report THEN ${check}; END IF; SET SESSION pseudo_thread_id = id; END`;
  const parameters = 'id INT UNSIGNED, has_crashed BOOLEAN, lacks_report BOOLEAN, has_called BOOLEAN';
  return [
    `CREATE OR REPLACE DEFINER = ${quotedName(adminUser)}@localhost PROCEDURE ${PROCEDURE}(${parameters}) ${body}`,
    `GRANT EXECUTE ON PROCEDURE ${PROCEDURE} TO PUBLIC`,
  ];
}

export function resumeSql(connectionId: number, { hasCrashed, lacksReport, hasCalled }: Doubt): string {
  return `CALL ${PROCEDURE}(${connectionId}, ${hasCrashed}, ${lacksReport}, ${hasCalled})`;
}
