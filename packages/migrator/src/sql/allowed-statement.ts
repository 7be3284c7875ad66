/**
 * Classifies a statement by its keywords, without parsing it: whether it would take the transaction or the connection
 * away from the migrator, whether it only sets up the session, and whether it is atomic DDL that shows in the schema.
 * Anything that is not recognized gets the less safe classification.
 */

import { leadingTokens, newestServer, oldestServer } from '@holdfast/mariadb/sql';

/** Like `leadingTokens`, but returns upper-case text, with `?` for each quoted token. */
export function leadingWords(sql: string, count: number, server = newestServer): string[] {
  return leadingTokens(sql, count, server).map(({ kind, text }) =>
    kind === 'quoted' ? '?' : text.toUpperCase(),
  );
}

const transactionWords =
  /^(?:COMMIT|ROLLBACK|SAVEPOINT|RELEASE|XA|START TRANSACTION|BEGIN(?! NOT)|SET (?:SESSION |LOCAL )?TRANSACTION)\b/;

/** The statements that a migration must not contain, by their first words, with the reason. */
const refused: readonly (readonly [words: RegExp, why: string])[] = [
  [
    transactionWords,
    'each statement is committed together with its journal entry: remove the transaction control',
  ],
  [
    /^(?:LOCK|UNLOCK) TABLES?\b/,
    'locked tables would block the journal: remove LOCK TABLES and UNLOCK TABLES (a dump has none with --skip-add-locks)',
  ],
  [
    /^FLUSH .*\b(?:READ LOCK|FOR EXPORT)\b|^BACKUP (?:STAGE|LOCK)\b/,
    'a server-wide lock would block the journal: remove it',
  ],
  [
    /^USE\b/,
    'a migration belongs to one database: remove USE, and write other.table where you need it (a dump has none without --databases)',
  ],
  [
    /^(?:CREATE(?: OR REPLACE)?|DROP) (?:DATABASE|SCHEMA)\b/,
    'a migration belongs to one database, which already exists: remove this statement, and create other databases where you create the accounts',
  ],
  [
    /^LOAD (?:DATA|XML) (?:LOW_PRIORITY |CONCURRENT )?LOCAL\b/,
    'a local file is not part of the migration: write its rows as INSERT, or remove LOCAL so that the server reads a file of its own',
  ],
  [/^(?:SOURCE|TEE|SYSTEM)\b/, 'this is a command of the mariadb client, not SQL: remove it'],
];

/** Variables that would separate a statement from its journal entry. */
const refusedVariables: ReadonlyMap<string, string> = new Map([
  ['AUTOCOMMIT', 'each statement is committed together with its journal entry: do not change autocommit'],
  ['COMPLETION_TYPE', 'the journal needs the connection after each commit: do not change completion_type'],
  ['SQL_LOG_BIN', 'replicas would have the journal without the change: do not change sql_log_bin'],
  ['WSREP_ON', 'other nodes would have the journal without the change: do not change wsrep_on'],
]);

/** How many words are needed to classify a statement. A SET may be much longer. */
const fewWords = 8;
const settingWords = 200;

/** Returns why a migration must not contain this statement on any supported server, or undefined if it may. */
export function statementRefusal(sql: string): string | undefined {
  return refusalOn(newestServer, sql) ?? refusalOn(oldestServer, sql) ?? countingRefusal(sql);
}

const counting = /\b(ROW_COUNT|FOUND_ROWS)\s*\(/i;
/** These statements have a body, inside which the functions refer to the body's previous statement. */
const bodies = new Set(['BEGIN', 'CREATE', 'ALTER']);

/** Rejects ROW_COUNT() and FOUND_ROWS(), which would report on the journal write between two statements. */
function countingRefusal(sql: string): string | undefined {
  if (!counting.test(sql) || bodies.has(leadingWords(sql, 1)[0] ?? '')) return undefined;
  const words = leadingWords(sql, Number.POSITIVE_INFINITY).join(' ');
  const [, name] = /\b(ROW_COUNT|FOUND_ROWS) \(/.exec(words) ?? [];
  return (
    name &&
    `${name}() would report on the journal write between two statements: put both statements between BEGIN NOT ATOMIC and END`
  );
}

function refusalOn(server: number, sql: string): string | undefined {
  const first = leadingWords(sql, fewWords, server);
  const words = first[0] === 'SET' ? withoutPrefix(leadingWords(sql, settingWords, server)) : first;
  const text = words.join(' ');
  const found = refused.find(([pattern]) => pattern.test(text));
  if (found) return found[1];
  if (words[0] !== 'SET') return undefined;
  return assignedVariables(words)
    .map((name) => refusedVariables.get(name))
    .find((why) => why !== undefined);
}

/** Strips the prefix from `SET STATEMENT name = value FOR statement`. */
function withoutPrefix(words: readonly string[]): readonly string[] {
  const end = words.indexOf('FOR');
  return words[1] === 'STATEMENT' && end !== -1 ? words.slice(end + 1) : words;
}

/** Returns the system variables that a SET assigns, in any scope. It misses names in backticks. */
function assignedVariables(words: readonly string[]): string[] {
  return words
    .slice(1)
    .join(' ')
    .split(',')
    .map(
      (assignment) => /^\s*(?:@ @ )?(?:(?:SESSION|LOCAL|GLOBAL) (?:\. )?)?(\w+)/.exec(assignment)?.[1] ?? '',
    );
}

/** Returns whether the statement sets session variables or the role, which a new connection must repeat. */
export function setsSession(sql: string): boolean {
  const [first, second] = leadingWords(sql, 2);
  return first === 'SET' && !['GLOBAL', 'PASSWORD', 'DEFAULT', 'STATEMENT'].includes(second ?? '');
}

/**
 * Returns whether it does nothing else, so that it can safely be sent twice. Some settings are refused inside a
 * transaction.
 */
export function isPlainSetting(sql: string): boolean {
  return setsSession(sql) && !sql.includes('(');
}

const dataWords = new Set(['DELETE', 'INSERT', 'REPLACE', 'UPDATE']);

/**
 * Returns whether the statement is DML. It cannot commit implicitly, because the server forbids that in the functions
 * and triggers that it calls.
 */
export function isDataChange(sql: string): boolean {
  return dataWords.has(leadingWords(sql, 1)[0] ?? '');
}

/**
 * Returns whether the statement depends on session state: a user variable, LAST_INSERT_ID(), FOUND_ROWS() or
 * ROW_COUNT(). A match inside a string counts too, since a false positive is harmless.
 */
export function readsSession(sql: string): boolean {
  return /(?<![@\w`'"])@[`'"\w$.]|\b(?:LAST_INSERT_ID|FOUND_ROWS|ROW_COUNT)\s*\(/i.test(sql);
}

/**
 * Returns whether the statement is crash-safe atomic DDL that also changes the schema (or has nothing to do). Since
 * MariaDB 10.6 that covers CREATE, DROP, ALTER and RENAME of one object. It excludes dropping or renaming several
 * objects, CREATE OR REPLACE, CREATE TABLE ... SELECT, and statements that move partition data.
 */
export function isAtomicSchemaChange(sql: string): boolean {
  const verb = leadingWords(sql, 1)[0] ?? '';
  if (!['CREATE', 'DROP', 'ALTER', 'RENAME'].includes(verb)) return false;
  const words = leadingWords(sql, Number.POSITIVE_INFINITY);
  const all = ` ${words.join(' ')} `;
  switch (verb) {
    case 'CREATE':
      return !/^ CREATE (?:OR REPLACE|TEMPORARY|DATABASE|SCHEMA|USER|ROLE|TABLE .* SELECT) /.test(all);
    case 'DROP':
      return !/^ DROP (?:DATABASE|SCHEMA|USER|ROLE|TEMPORARY) | , /.test(all);
    case 'ALTER':
      return (
        /^ ALTER (?:ONLINE )?(?:IGNORE )?TABLE /.test(all) &&
        !/ (?:PARTITION|TABLESPACE|PARTITIONING) /.test(all)
      );
    case 'RENAME':
      return all.startsWith(' RENAME TABLE ') && !all.includes(' , ');
    default:
      return false;
  }
}
