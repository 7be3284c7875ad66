/** The procedures with which the SQL proxy asks a server what only the administrator may find out. They change nothing. */
import { adminUser } from '@holdfast/mariadb/accounts';
import { hexText, quotedName } from '@holdfast/mariadb/sql';
import { READERS } from '../state/result-reads.ts';

export const STORED_CODE = 'mysql.holdfast_stored_code';
export const SEQUENCES = 'mysql.holdfast_sequences';
/** It fails with `HAS_TEMPORARY_TABLES`, because MariaDB 10.11 does not list them, but forbids a change of the format while there are any. */
export const TEMPORARY_TABLES = 'mysql.holdfast_temporary_tables';
export const HAS_TEMPORARY_TABLES = 1559;
/** The proxy of 0.5.0 may corrupt a session that it moves. It calls this first, and closes the connection when it is refused. */
const RESUME = 'mysql.holdfast_resume';

/** With a named lock, a user variable, a setting or a temporary table, code may leave something in its caller's session. */
const LEAVES_STATE = [
  String.raw`\bGET_LOCK\b|:=|\bTEMPORARY\s+(TABLE|SEQUENCE|/)`,
  String.raw`\bSET\s*(/\*.*\*/\s*)?(@|SESSION\b|LOCAL\b)|,\s*@\S+\s*=`,
  String.raw`\bINTO\s*(/\*.*\*/\s*)?([^\s,]+\s*,\s*)*@|\b(CALL|DIAGNOSTICS)\b[^;]*@`,
].join('|');
const SETS_VARIABLE = `SELECT 'state', CONCAT(${hexText(String.raw`(?i)\bSET\s+(`)}, GROUP_CONCAT(VARIABLE_NAME SEPARATOR '|'), ${hexText(String.raw`)\b`)}) FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_SCOPE = 'SESSION'`;
/** What the procedure searches for, by the name that it reports. */
const PATTERNS = {
  state: LEAVES_STATE,
  ...Object.fromEntries(Object.entries(READERS).map(([name, { source }]) => [name, source])),
};

/** The proxy reads each sequence with the caller's account, which would be refused one in another service's database. */
const IS_CALLERS =
  "EXISTS (SELECT 1 FROM mysql.db WHERE User = SUBSTRING_INDEX(USER(), '@', 1) AND BINARY TABLE_SCHEMA LIKE Db)";

/** Returns the single-line statements that create them. Every account may call them. */
export function proxyRoutinesSql(databases: readonly string[]): string[] {
  const schemas = `IN (${databases.map(hexText).join(', ')})`;
  const sequences = `FROM information_schema.TABLES WHERE TABLE_SCHEMA ${schemas} AND TABLE_TYPE = 'SEQUENCE'`;
  const name = "CONCAT('`', REPLACE(TABLE_SCHEMA, '`', '``'), '`.`', REPLACE(TABLE_NAME, '`', '``'), '`')";
  // Only ROW forbids the change, and a server without a binary log has another format. No interruption can leave STATEMENT behind.
  const restore = 'SET SESSION binlog_format = former';
  const attempt = [
    'DECLARE former TEXT DEFAULT @@binlog_format',
    `DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ${restore}; RESIGNAL; END`,
    "SET SESSION binlog_format = 'ROW'",
    'SET STATEMENT binlog_format = STATEMENT FOR DO 0',
    restore,
  ];
  const bodies = {
    [STORED_CODE]: storedCodeSql(schemas, `EXISTS (SELECT 1 ${sequences})`),
    [RESUME]: "SIGNAL SQLSTATE '45000'",
    [SEQUENCES]: `SELECT CAST(${name} AS BINARY) ${sequences}${databases.length > 1 ? ` AND ${IS_CALLERS}` : ''}`,
    [TEMPORARY_TABLES]: `BEGIN ${attempt.join('; ')}; END`,
  };
  return Object.entries(bodies).flatMap(([procedure, body]) => [
    `CREATE OR REPLACE DEFINER = ${quotedName(adminUser)}@localhost PROCEDURE ${procedure}(${procedure === RESUME ? 'a INT UNSIGNED, b INT, c INT, d INT' : ''}) ${body}`,
    `GRANT EXECUTE ON PROCEDURE ${procedure} TO PUBLIC`,
  ]);
}

/** Its rows name each pattern that some code has, with the procedure's name if it is one. */
function storedCodeSql(schemas: string, hasSequences: string): string {
  const code = [
    `SELECT ROUTINE_DEFINITION AS code, IF(ROUTINE_TYPE = 'PROCEDURE', LOWER(ROUTINE_NAME), '') AS called FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA ${schemas}`,
    `SELECT ACTION_STATEMENT, '' FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA ${schemas}`,
    `SELECT VIEW_DEFINITION, '' FROM information_schema.VIEWS WHERE TABLE_SCHEMA ${schemas}`,
    `SELECT COLUMN_DEFAULT, '' FROM information_schema.COLUMNS WHERE TABLE_SCHEMA ${schemas} AND COLUMN_DEFAULT NOT LIKE '''%' AND ${hasSequences}`,
  ].join(' UNION ALL ');
  const patterns = Object.entries({
    ...PATTERNS,
    set: String.raw`\bSET\b`,
    call: String.raw`\b(CALL|EXECUTE)\b`,
  })
    .map(([name, pattern]) => `SELECT '${name}' AS name, ${hexText(`(?is)${pattern}`)} AS pattern`)
    .join(' UNION ALL ');
  const matches = 'CONVERT(code USING utf8mb4) RLIKE CONVERT(pattern USING utf8mb4) COLLATE utf8mb4_bin';
  return `SET STATEMENT group_concat_max_len = 65536 FOR SELECT DISTINCT CAST(name AS BINARY), CAST(called AS BINARY) FROM (${code}) AS stored JOIN (${patterns} UNION ALL ${SETS_VARIABLE}) AS patterns ON ${matches}`;
}
