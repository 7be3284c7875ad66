/**
 * Tells from a command's text what it may do to the session, and what it may read of earlier results. Whatever it does not recognize is
 * suspect, so the proxy asks the server what has happened. Pure, and linear in the text's length.
 */
import { piecesOf, type Piece } from './mask.ts';
import { isReplayable } from './replayable.ts';
import { readsOf, type Reads } from './result-reads.ts';

export type StatementKind =
  /** `other-dml` also covers `SHOW`, `DO` and savepoints. */
  | 'select'
  | 'insert'
  | 'other-dml'
  /** A `SET` or `USE` that has the same effect on another server. */
  | 'setting'
  /** `SET TRANSACTION`, whose effect the server reports. */
  | 'next-transaction'
  | 'begin'
  | 'commit'
  | 'rollback'
  | 'kill'
  /** It may give any number of results. A procedure restores the schema, the SQL mode and the character set when it returns. */
  | 'call'
  /** A block, dynamic SQL, or text that was not read. It may do anything. */
  | 'program'
  /** Any other `SET` of a system variable. */
  | 'other-setting'
  | 'other';

export interface Statement {
  readonly kind: StatementKind;
  /** Its text, unless it is a common one. */
  readonly piece?: Piece;
  /** The server reports `SET STATEMENT` as a change, although it leaves none. */
  readonly isAlwaysReported?: boolean;
}

export interface Traits {
  /** Each gives one result, unless it is the only one. */
  readonly statements: readonly Statement[];
  /** It may leave state that only the server can tell. */
  readonly isSuspect: boolean;
  readonly reads?: Reads | undefined;
}

/** Such a statement cannot commit, so a transaction that it was part of is rolled back for certain. */
export function isDml({ kind }: Statement): boolean {
  return kind === 'select' || kind === 'insert' || kind === 'other-dml';
}

/** Returns whose connection ids the client may learn from the response. */
export function idsShownBy({ statements }: Traits): 'own' | 'all' | undefined {
  const shows = (pattern: RegExp): boolean => statements.some(({ piece }) => pattern.test(piece?.code ?? ''));
  if (shows(/\b(?:processlist|is_used_lock)\b/)) return 'all';
  return shows(/\b(?:connection_id|pseudo_thread_id)\b/) ? 'own' : undefined;
}

/** Returns whether it may change what a new connection gets. */
export function setsGlobals({ statements }: Traits): boolean {
  return statements.some(({ piece }) => /^set\b.*\bglobal\b/.test(piece?.code ?? ''));
}

const KINDS: readonly (readonly [RegExp, StatementKind])[] = [
  [/^[ (]*(?:select|with|values)\b/, 'select'],
  [/^(?:insert|replace|load)\b/, 'insert'],
  [
    /^(?:update|delete|show|do|desc|describe|explain|savepoint|release|get|rollback (?:work )?to)\b/,
    'other-dml',
  ],
  [/^commit\b/, 'commit'],
  [/^rollback\b/, 'rollback'],
  [/^(?:begin(?: work)?$|start transaction\b)/, 'begin'],
  [/^set transaction\b/, 'next-transaction'],
  // It assigns only user variables.
  [/^set ?@(?!@)(?!.*, ?(?:@@|[\w`"][\w`". ]*:?=|names\b|char|role\b))/, 'other'],
  [/^(?:set|use)\b/, 'other-setting'],
  [/^kill\b/, 'kill'],
  [/^call\b/, 'call'],
  [/^(?:execute|begin|declare|if|case|for|while|loop|repeat)\b|^<<|^[\w`"]+ ?:/, 'program'],
];
const SUSPECT_KINDS = new Set<StatementKind>(['call', 'program', 'other-setting', 'other']);
/** The server reports neither a named lock, nor a user variable that is assigned outside a `SET`. */
const UNREPORTED = /_locks?\b|:=|\binto ?@|^(?:load|get)\b.*@/;
const SET_STATEMENT = /^set statement\b.*?\bfor\b ?/;
/** The semicolons in the body of a routine do not separate statements. */
const HAS_BODY = /^(?:create|alter)\b.*\b(?:begin|if|loop|while|case|repeat|package)\b/;
/** In GBK, Big5 and Shift JIS, a backslash or backtick after such a byte may be the second half of a character. */
const AMBIGUOUS_BYTES = /[\x81-\xFE][\\`]/;
const MOST_PIECES = 1_000;

/** Most commands have none of this, and need no lexer. */
const NOTABLE =
  /[@;]|_lock|_insert_id|found_rows|row_count|lastval|currval|previous|connection_id|processlist/i;
const COMMON = /^[\t-\r ]*(?:(select)|(insert|replace)|(update|delete)|(commit$)|begin$)\b/i;
const plain = (kind: StatementKind): Traits => ({ statements: [{ kind }], isSuspect: false });
const PLAIN = {
  select: plain('select'),
  insert: plain('insert'),
  dml: plain('other-dml'),
  commit: plain('commit'),
  begin: plain('begin'),
};

/**
 * @param sql the command's bytes as Latin-1
 * @param hasEscapes whether a backslash escapes in strings
 */
export function traitsOf(sql: string, hasEscapes: boolean): Traits {
  const common = COMMON.exec(sql);
  if (common === null || NOTABLE.test(sql)) return analyse(sql, hasEscapes);
  if (common[1] !== undefined) return PLAIN.select;
  if (common[2] !== undefined) return PLAIN.insert;
  if (common[3] !== undefined) return PLAIN.dml;
  return common[4] === undefined ? PLAIN.begin : PLAIN.commit;
}

/** Returns the traits of text that is not divided into statements. By default, its strings count as code too. */
export function traitsOfProgram(sql: string, code = sql.toLowerCase()): Traits {
  const statements = [{ kind: 'program', piece: { sql, code } }] as const;
  return { statements, isSuspect: true, reads: readsOf(statements) };
}

function analyse(sql: string, hasEscapes: boolean): Traits {
  const pieces = piecesOf(sql, hasEscapes);
  if (pieces.length > MOST_PIECES || mayBeMisread(sql, pieces)) return traitsOfProgram(sql);
  const statements = pieces.map(statementOf);
  const hasSeveralResults = ({ kind }: Statement): boolean =>
    kind === 'program' || (kind === 'call' && pieces.length > 1);
  if (statements.some(hasSeveralResults) || pieces.slice(0, -1).some(({ code }) => HAS_BODY.test(code))) {
    const code = pieces.map((piece) => piece.code).join(';');
    return traitsOfProgram(sql, /\b(?:execute|prepare)\b/.test(code) ? undefined : code);
  }
  const isSuspect = ({ kind, piece }: Statement): boolean =>
    SUSPECT_KINDS.has(kind) || (kind !== 'setting' && UNREPORTED.test(piece?.code ?? ''));
  return { statements, isSuspect: statements.some(isSuspect), reads: readsOf(statements) };
}

/** Returns whether the server may find other ends of strings than the lexer. */
export function hasAmbiguousStrings(sql: string, pieces: readonly Piece[]): boolean {
  const mayChangeMode = pieces.slice(0, -1).some(({ code }) => code.startsWith('set'));
  // With `ANSI_QUOTES`, double quotes enclose a name, in which a backslash is no escape.
  const mayBeName = sql.includes('\\"') && pieces.some(({ code }) => code.includes('"'));
  return mayBeName || AMBIGUOUS_BYTES.test(sql) || (mayChangeMode && sql.includes('\\'));
}

/** Returns whether code that matters may be taken for a string. */
function mayBeMisread(sql: string, pieces: readonly Piece[]): boolean {
  return hasAmbiguousStrings(sql, pieces) && /;\s*\S|_lock|:=|\binto\s*@/i.test(sql);
}

function statementOf(piece: Piece): Statement {
  if (isReplayable(piece)) return { kind: 'setting', piece };
  const inner = piece.code.replace(SET_STATEMENT, '');
  const kind = KINDS.find(([pattern]) => pattern.test(inner))?.[1] ?? 'other';
  return { kind, piece, isAlwaysReported: inner !== piece.code };
}
