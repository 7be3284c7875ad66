/**
 * Parses one migration file. Content that Holdfast cannot run, but another tool may have run, is a blocker and not an
 * error: it matters only if the file is pending. Pure.
 */

import { sha256 } from '@holdfast/base';
import { tokenAt, usualEscapes } from '@holdfast/mariadb/sql';
import { statementRefusal } from '../sql/allowed-statement.ts';
import { readUpSections } from './dbmate-file.ts';
import type { FileName } from './file-names.ts';
import { readDirectives } from './directives.ts';
import type { MigrationFile, Statement } from './migration-set.ts';
import { missingValue, replacePlaceholders, type Placeholders } from './placeholders.ts';
import { splitStatements, type SplitProblem, type SplitStatement } from '../sql/statements.ts';
import { NOT_UTF8 } from './text.ts';

export interface NamedFile {
  readonly file: string;
  readonly content: string;
  readonly name: Extract<FileName, { kind: 'versioned' | 'repeatable' }>;
}

export interface ParsedFile {
  readonly file: MigrationFile;
  /** Errors that apply whether or not the file is pending, each with its location. */
  readonly problems: readonly string[];
  /** Informational messages for the user. */
  readonly notes: readonly string[];
}

/** A no-op for a file that has only comments, so that the journal records it too. */
const nothing: SplitStatement = { sql: 'DO 0', line: 1 };

/** Parses a file and replaces its placeholders, if there are any. */
export function parseFile({ file, content, name }: NamedFile, placeholders?: Placeholders): ParsedFile {
  const { text, notes, obstacles } = applicableText(name.format, content);
  const split = splitStatements(text);
  const marks = readDirectives(split.marks, split.statements);
  const { kind, version } = name;
  const cutOff = obstacles.length === 0 ? split.problems.filter(({ isCutOff }) => isCutOff) : [];
  const problems = [...marks.problems, ...cutOff].map((problem) => placed(file, problem));
  if (kind === 'repeatable' && marks.phase !== 'expand')
    problems.push(
      `${file}: a repeatable migration belongs to no phase: remove the directive "${marks.phase}"`,
    );
  if (split.statements.length === 0) notes.push('has no statement: nothing of it is applied');
  const read = split.statements.map((statement) => withValues(statement, placeholders));
  const unclear = [
    ...split.problems.filter(({ isCutOff }) => !isCutOff),
    ...read.flatMap(({ missing = [] }) => missing),
  ];
  const statements = (read.length === 0 ? [nothing] : read).map((statement, at): Statement => {
    const { repeatable = read.length === 0, allowances = [] } = marks.statements[at] ?? {};
    return {
      ...hashed(statement, kind),
      index: at + 1,
      repeatable: repeatable || kind === 'repeatable',
      allowances,
    };
  });
  // Further blockers mean nothing if the text itself could not be read.
  if (obstacles.length === 0) obstacles.push(...unclear, ...refusals(read));
  const { phase, backfill } = marks;
  const [doubt] = unclear;
  return {
    file: {
      kind,
      version,
      name: name.name,
      file,
      phase,
      ...(backfill ? { backfill } : {}),
      checksum: checksumOf(name, text, placeholders),
      statements,
      ...(obstacles.length === 0 ? {} : { obstacles: obstacles.map((problem) => placed(file, problem)) }),
      ...(doubt ? { unclear: placed(file, doubt) } : {}),
      ...literalPlaceholder(file, read),
    },
    problems,
    notes: notes.map((note) => `${file}: ${note}`),
  };
}

function placed(file: string, { line, message }: SplitProblem): string {
  return `${file}:${line}: ${message}`;
}

/** For MariaDB too, only LF ends a comment. */
const ONLY_CR =
  'has CR line endings, so its first comment would hide all that follows: save it with LF or CRLF';

interface Applicable {
  readonly text: string;
  readonly notes: string[];
  readonly obstacles: SplitProblem[];
}

/** Returns the part of a file that is applied. */
function applicableText(format: NamedFile['name']['format'], whole: string): Applicable {
  // UTF-16 without a byte order mark decodes as UTF-8 that is full of NUL.
  const nul = whole.indexOf('\0');
  const obstacles: SplitProblem[] =
    nul === -1 ? [] : [{ line: whole.slice(0, nul).split('\n').length, message: NOT_UTF8 }];
  if (whole.trimEnd().includes('\r') && /--|#/.test(whole) && !whole.trimEnd().includes('\n'))
    obstacles.push({ line: 1, message: ONLY_CR });
  if (format !== 'dbmate') {
    const undoing = findDownSection(whole);
    return { text: whole, notes: [], obstacles: undoing ? [...obstacles, undoing] : obstacles };
  }
  const { text, problems, withoutTransaction } = readUpSections(whole);
  const note = 'transaction:false changes nothing: each statement is applied by itself anyway';
  return { text, notes: withoutTransaction ? [note] : [], obstacles: [...obstacles, ...problems] };
}

interface ReadStatement extends SplitStatement {
  /** The text as written in the file. */
  readonly written?: string;
  /** The placeholders that have no value. */
  readonly missing?: readonly SplitProblem[];
  /** Text that looks like a placeholder but is treated literally. */
  readonly literal?: readonly SplitProblem[];
}

function withValues(statement: SplitStatement, placeholders: Placeholders | undefined): ReadStatement {
  if (!placeholders) return statement;
  const { sql, line } = statement;
  const { text, missing } = replacePlaceholders(sql, placeholders);
  if (text === sql && missing.length === 0) return statement;
  const problems = missing.map((name) => ({ line, message: missingValue(placeholders, name) }));
  if (!placeholders.isConfigured && !hasBarePlaceholder(sql)) return { ...statement, literal: problems };
  return { ...statement, sql: text, written: sql, missing: problems };
}

/** `${` outside quotes and comments is not SQL, so it can only be a placeholder. */
function hasBarePlaceholder(sql: string): boolean {
  // The statement's sql_mode is unknown here, so it must be unquoted under both backslash rules.
  return [usualEscapes, { single: false, double: false }].every((escapes) => {
    for (let at = 0; at < sql.length; at = tokenAt(sql, at, escapes).end)
      if (sql.startsWith('${', at)) return true;
    return false;
  });
}

function literalPlaceholder(
  file: string,
  read: readonly ReadStatement[],
): Pick<MigrationFile, 'literalPlaceholder'> {
  const [first] = read.flatMap(({ literal = [] }) => literal);
  return first ? { literalPlaceholder: placed(file, first) } : {};
}

/** Returns the problems of statements that a migration must not contain. */
function refusals(statements: readonly ReadStatement[]): SplitProblem[] {
  return statements.flatMap(({ line, sql }) => {
    const message = statementRefusal(sql);
    return message === undefined ? [] : [{ line, message }];
  });
}

/**
 * A versioned statement keeps its hash when a placeholder's value changes. A repeatable one does not, so it runs again.
 */
function hashed(
  { sql, line, written }: ReadStatement,
  kind: MigrationFile['kind'],
): Pick<Statement, 'sql' | 'line' | 'hash' | 'replacedHash'> {
  if (written === undefined || kind === 'repeatable') return { sql, line, hash: sha256(sql) };
  return { sql, line, hash: sha256(written), replacedHash: sha256(sql) };
}

function checksumOf({ kind, format }: NamedFile['name'], text: string, placeholders?: Placeholders): string {
  if (format === 'dbmate') return sha256(text.trim());
  return sha256(kind === 'repeatable' && placeholders ? replacePlaceholders(text, placeholders).text : text);
}

/** The line that starts a down section in each tool, according to its documentation. */
const undoing: readonly (readonly [tool: string, line: RegExp])[] = [
  ['dbmate', /^--\s*(?:migrate|dbmate):down\b/],
  ['goose', /^--\s*\+goose\s+down\b/i],
  ['sql-migrate', /^--\s*\+migrate\s+down\b/i],
  ['rambler', /^--\s*rambler\s+down\b/],
  ['MyBatis Migrations', /^--\s*\/\/\s*@undo\b/i],
  ['Play', /^(?:#|--)[\s-]*!Downs\b/],
  ['node-pg-migrate', /^--\s*down\s+migration\s*$/i],
];

/** Matches any comment line that could be one of those. */
const candidates = /^(?:--|#)[^\n]*(?:down|undo)[^\n]*/gim;

/**
 * Finds the first line that starts another tool's down section, in text with LF line endings. Holdfast runs a file as a
 * whole, so that section would undo the first part and delete its rows. Most files have none.
 */
function findDownSection(text: string): { readonly line: number; readonly message: string } | undefined {
  for (const { 0: comment, index } of text.matchAll(candidates)) {
    const tool = undoing.find(([, line]) => line.test(comment))?.[0];
    if (tool === undefined) continue;
    return {
      line: text.slice(0, index).split('\n').length,
      message: `this starts a down migration for ${tool}, which Holdfast would run too: remove it`,
    };
  }
  return undefined;
}
