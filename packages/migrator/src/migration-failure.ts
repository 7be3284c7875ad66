/** The errors that stop a migration run, with their location in the file. */

import { messageOf, OperationError, UserError } from '@holdfast/base';
import { quoted } from '@holdfast/base/text';
import { errorNumber, quotingMessageOf } from '@holdfast/mariadb';
import { leadingWords } from './sql/allowed-statement.ts';
import type { MigrationFile, Statement } from './files/migration-set.ts';

export class InvalidMigrations extends UserError {
  /** One or more messages. Each starts with its file and line, if it has them. */
  readonly problems: readonly string[];

  constructor(heading: string, problems: readonly string[]) {
    super(`${heading}:\n${problems.map((problem) => `  ${problem}`).join('\n')}`);
    this.problems = problems;
  }
}

/** Builds the error for a folder whose files are invalid, regardless of the database. */
export function invalidFolder(folder: string, problems: readonly string[]): InvalidMigrations {
  return new InvalidMigrations(`the migrations in ${folder} can't be applied`, problems);
}

/** Nothing was run, because the files do not match what was applied or an operator has to decide. */
export class MigrationRefused extends InvalidMigrations {
  constructor(problems: readonly string[]) {
    super("the migrations can't be run", problems);
  }
}

/**
 * Transient errors: lock wait timeout, deadlock, server shutdown, interrupted statement, killed connection, too many
 * connections, and a Galera node outside its cluster.
 */
const transientErrors = new Set([1205, 1213, 1053, 1317, 1927, 1040, 1226, 1047]);
const forbiddenByOption = 1290;

/** The server rejected a statement. The earlier statements are applied and recorded in the journal. */
export class MigrationFailure extends OperationError {
  readonly version: string;
  readonly file: string;
  readonly line: number;
  /** The statement's shortened text, or only its first words if it may contain a password. */
  readonly statement: string;
  /** The server's error message. */
  readonly reason: string;
  /** Whether the failure is transient, so that the same statement may succeed later. */
  readonly mayPass: boolean;

  constructor(file: MigrationFile, statement: Statement, reason: string, options?: ErrorOptions) {
    const text = shownStatement(statement.sql);
    super(`${file.file}:${statement.line}: ${reason}\n  ${text}`, options);
    this.version = file.version;
    this.file = file.file;
    this.line = statement.line;
    this.statement = text;
    this.reason = reason;
    this.mayPass = transientErrors.has(errorNumber(options?.cause) ?? 0) || isReadOnly(options?.cause);
  }
}

/** Returns why a run has failed, for the status. The server's words and the statement are marked as quotes, as both can have values. */
export function failureText(error: unknown): string {
  if (!(error instanceof MigrationFailure))
    return quotingMessageOf(error, error instanceof Error ? error.message : String(error));
  const { file, line, reason, cause, statement } = error;
  return `${file}:${line}: ${quotingMessageOf(cause, reason)}\n  ${quoted(statement)}`;
}

/** Recognizes a primary that is read-only during a switchover. Other server options use the same error number. */
export function isReadOnly(error: unknown): boolean {
  return errorNumber(error) === forbiddenByOption && messageOf(error).includes('--read-only');
}

/** Returns whether a retry would fail in the same way, so that the user has to change something. */
export function isPermanentFailure(error: unknown): error is UserError | MigrationFailure {
  return error instanceof UserError || (error instanceof MigrationFailure && !error.mayPass);
}

const longestShown = 200;

/** Returns whether a statement may contain a password. It prefers false positives. */
export function mayHoldPassword(sql: string): boolean {
  return /\b(?:IDENTIFIED|PASSWORD)\b/i.test(sql);
}

/** Returns a statement in a form that is safe to display. */
export function shownStatement(sql: string): string {
  if (mayHoldPassword(sql)) return `${leadingWords(sql, 2).join(' ')} ...`;
  const line = sql.slice(0, 4 * longestShown).replaceAll(/\s+/g, ' ');
  return line.length > longestShown ? `${line.slice(0, longestShown)} ...` : line;
}
