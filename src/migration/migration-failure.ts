/** Why a run of migrations stopped, with the place in the file. */

import { messageOf, OperationError, UserError } from '../base/errors.ts';
import { errorNumber } from '../database/server-error.ts';
import { leadingWords } from './allowed-statement.ts';
import type { MigrationFile, Statement } from './migration-set.ts';

/** Something is wrong with the files. */
export class WrongMigrations extends UserError {
  /** All that is wrong, each a sentence that begins with its file and line where it has one; at least one. */
  readonly problems: readonly string[];

  constructor(heading: string, problems: readonly string[]) {
    super(`${heading}:\n${problems.map((problem) => `  ${problem}`).join('\n')}`);
    this.problems = problems;
  }
}

/** Something is wrong with the files of a folder, whatever the database has. */
export function wrongFolder(folder: string, problems: readonly string[]): WrongMigrations {
  return new WrongMigrations(`the migrations in ${folder} can't be applied`, problems);
}

/** Nothing has been run: what has been applied and what the files say don't fit, or a human has to look. */
export class MigrationRefused extends WrongMigrations {
  constructor(problems: readonly string[]) {
    super("the migrations can't be run", problems);
  }
}

/** Lock wait timeout, deadlock, server shutdown, statement interrupted, connection killed, too many connections, a node without its cluster. */
const passing = new Set([1205, 1213, 1053, 1317, 1927, 1040, 1047]);
const forbiddenByOption = 1290;

/** The server refused a statement. The statements before it are applied, the journal knows. */
export class MigrationFailure extends OperationError {
  readonly version: string;
  readonly file: string;
  readonly line: number;
  /** The statement's text, shortened; only its first words when it may hold a password. */
  readonly statement: string;
  /** What the server said. */
  readonly reason: string;
  /** Whether the same statement may succeed at another time: the server or the application was in the way. */
  readonly mayPass: boolean;

  constructor(file: MigrationFile, statement: Statement, reason: string, options?: ErrorOptions) {
    const text = shownStatement(statement.sql);
    super(`${file.file}:${statement.line}: ${reason}\n  ${text}`, options);
    this.version = file.version;
    this.file = file.file;
    this.line = statement.line;
    this.statement = text;
    this.reason = reason;
    this.mayPass = passing.has(errorNumber(options?.cause) ?? 0) || isReadOnly(options?.cause);
  }
}

/** As a primary is that hands over. Other options of a server that forbid a statement have the same number. */
function isReadOnly(error: unknown): boolean {
  return errorNumber(error) === forbiddenByOption && messageOf(error).includes('--read-only');
}

/** Whether another run would end in the same way, so that a person has to change something. */
export function needsPerson(error: unknown): error is UserError | MigrationFailure {
  return error instanceof UserError || (error instanceof MigrationFailure && !error.mayPass);
}

const longestShown = 200;

/** Whether a statement may have a password in it; rather one too many. */
export function mayHoldPassword(sql: string): boolean {
  return /\b(?:IDENTIFIED|PASSWORD)\b/i.test(sql);
}

/** A statement as it may be shown. */
export function shownStatement(sql: string): string {
  if (mayHoldPassword(sql)) return `${leadingWords(sql, 2).join(' ')} ...`;
  const line = sql.slice(0, 4 * longestShown).replaceAll(/\s+/g, ' ');
  return line.length > longestShown ? `${line.slice(0, longestShown)} ...` : line;
}
