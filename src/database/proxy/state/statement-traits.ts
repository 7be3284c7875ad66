/**
 * Tells from a command's text what it may do to the session, and what it needs from it. The server reports most changes too, but
 * neither what they are, nor named locks, nor user variables that a `SELECT` assigns. Pure.
 */
import { masked } from './mask.ts';

export type StatementKind =
  /** `other-dml` also covers `SHOW`, `DO` and savepoints. */
  | 'select'
  | 'insert'
  | 'other-dml'
  /** A `SET` or `USE` that gives the same result on another server. */
  | 'setting'
  /** `SET TRANSACTION`, which holds for the next transaction only. */
  | 'next-transaction'
  | 'begin'
  | 'commit'
  | 'rollback'
  | 'lock-tables'
  | 'unlock-tables'
  | 'xa-start'
  | 'xa-end'
  | 'kill'
  /** `CALL`, or text that was not read. It may do anything, and give any number of results. */
  | 'call'
  /** Like `call`, but its code is not in the schema either. */
  | 'program'
  /** It leaves state that cannot be set up again. */
  | 'unmovable'
  | 'other';

export interface Statement {
  readonly kind: StatementKind;
  /** Only for the kinds that are repeated on the next server. */
  readonly setting?: Setting;
  /** The server flags it as a change although it leaves none by itself, as with `SET STATEMENT`. */
  readonly isAlwaysFlagged?: boolean;
}

export interface Setting {
  readonly sql: string;
  /** A later setting with the same key overrides all of this one. */
  readonly key: string;
  readonly readsVariables: boolean;
  /** It changes how later statements are parsed. */
  readonly affectsParsing: boolean;
}

/** What a command reads of the results of earlier ones. */
export interface Reads {
  readonly rowCount: boolean;
  readonly foundRows: boolean;
  readonly insertId: boolean;
  /** `list` is exactly `SHOW WARNINGS`. */
  readonly warnings: 'list' | 'other' | undefined;
  /** The expressions that read a sequence's previous value. */
  readonly sequences: readonly string[];
}

export interface Traits {
  /** Each gives one result, unless it is the only one. */
  readonly statements: readonly Statement[];
  /** It may leave a user variable or a named lock that the server does not report. */
  readonly isSuspect: boolean;
  /** Its last call of a lock function. */
  readonly namedLock?: 'get' | 'release' | undefined;
  readonly reads?: Reads | undefined;
}

/** Such a statement cannot commit, so a transaction that it was part of is rolled back for certain. */
export function isDml({ kind }: Statement): boolean {
  return kind === 'select' || kind === 'insert' || kind === 'other-dml';
}

const KINDS: readonly (readonly [RegExp, StatementKind])[] = [
  [/^[\s(]*(?:select|with|values)\b/i, 'select'],
  [/^\s*(?:insert|replace|load)\b/i, 'insert'],
  [/^\s*(?:update|delete|show|do|desc|describe|explain|savepoint|release|get)\b/i, 'other-dml'],
  [/^\s*commit\b/i, 'commit'],
  [/^\s*rollback\s+(?:work\s+)?to\b/i, 'other-dml'],
  [/^\s*rollback\b/i, 'rollback'],
  [/^\s*(?:begin\s*(?:work\s*)?$|start\s+transaction\b)/i, 'begin'],
  [/^\s*set\s+transaction\b/i, 'next-transaction'],
  [/^\s*(?:set|use)\b/i, 'setting'],
  [/^\s*lock\b|^\s*flush\b.*\b(?:lock|export)\s*$/is, 'lock-tables'],
  [/^\s*unlock\b/i, 'unlock-tables'],
  [/^\s*xa\s+(?:start|begin)\b/i, 'xa-start'],
  [/^\s*xa\s+(?:commit|rollback)\b/i, 'xa-end'],
  [/^\s*kill\b/i, 'kill'],
  [/^\s*call\b/i, 'call'],
  [/^\s*(?:execute|begin|declare|if|case|for|while|loop|repeat)\b|^\s*\w+\s*:/i, 'program'],
  [/^\s*(?:handler|backup)\b/i, 'unmovable'],
];

/** Most commands have none of this, and need no lexer. */
const NOTABLE = /[@;]|_lock|_insert_id|found_rows|row_count|lastval|currval|previous/i;
const COMMON = /^\s*(?:(select)|(insert|replace)|(update|delete)|(commit$)|begin$)\b/i;
const [SELECT, INSERT, OTHER_DML, COMMIT, BEGIN] = (
  ['select', 'insert', 'other-dml', 'commit', 'begin'] as const
).map((kind): Traits => ({ statements: [{ kind }], isSuspect: false })) as [
  Traits,
  Traits,
  Traits,
  Traits,
  Traits,
];

/** The traits of a command that is too long to be read as a whole. */
export const UNREAD: Traits = { statements: [{ kind: 'call' }], isSuspect: true };

/** Finds what `Reads` is about, even in strings. */
export const MAY_READ =
  /last_insert_id|@@(?:\w+\.)?identity|found_rows\s*\(|row_count|lastval|currval|previous\s+value/i;

/**
 * @param sql the command's bytes as Latin-1
 * @param hasEscapes whether a backslash escapes in strings
 */
export function traitsOf(sql: string, hasEscapes: boolean): Traits {
  const common = COMMON.exec(sql);
  if (common === null || NOTABLE.test(sql)) return analyse(sql, masked(sql, hasEscapes));
  if (common[1] !== undefined) return SELECT;
  if (common[2] !== undefined) return INSERT;
  if (common[3] !== undefined) return OTHER_DML;
  return common[4] === undefined ? BEGIN : COMMIT;
}

interface Piece {
  readonly sql: string;
  readonly code: string;
}

const USER_VARIABLE = /(?<![@\w$'"`])@(?!@)|\b(?:select|into|set|do)@(?!@)/i;
const LOCK_FUNCTION = /\b(get|release)_(?:all_)?locks?\s*\(/gi;
/** A program's table locks and handlers stay after it. */
const UNMOVABLE_IN_PROGRAM = /\block\s+tables?\b|\bhandler\s+\S+\s+open\b|\bxa\s+(?:start|begin)\b/i;

function analyse(sql: string, code: string): Traits {
  const pieces = [...code.matchAll(/[^;]+/g)]
    .filter(([one]) => /\S/.test(one))
    .map(({ 0: one, index }) => ({ code: one, sql: sql.slice(index, index + one.length) }));
  const statements = pieces.map(statementOf);
  const lock = [...code.matchAll(LOCK_FUNCTION)].at(-1)?.[1]?.toLowerCase() as Traits['namedLock'];
  const isSuspect = lock === 'get' || USER_VARIABLE.test(code);
  const whole = wholeKind(statements, pieces);
  if (whole === undefined)
    return { statements, isSuspect, namedLock: lock, reads: readsOf(pieces, statements) };
  // A program may run the text of a string.
  const searched = whole === 'program' ? sql : code;
  return {
    statements: [{ kind: UNMOVABLE_IN_PROGRAM.test(searched) ? 'unmovable' : whole }],
    isSuspect: isSuspect || whole === 'program',
    namedLock: lock,
    reads: readsOf([{ sql, code: searched }], []),
  };
}

/** Returns a kind for all of a command whose results cannot be matched with its pieces. A routine's body has semicolons too. */
function wholeKind(statements: readonly Statement[], pieces: readonly Piece[]): StatementKind | undefined {
  const has = (kind: StatementKind): boolean => statements.some((one) => one.kind === kind);
  if (has('program')) return 'program';
  if (has('call')) return statements.length === 1 ? 'call' : 'program';
  const hasBody = ({ code }: Piece): boolean =>
    /^\s*(?:create|alter)\b.*\b(?:begin|if|loop|while|case)\b/is.test(code);
  return pieces.slice(0, -1).some(hasBody) ? 'program' : undefined;
}

const SET_STATEMENT = /^\s*set\s+statement\b.*?\bfor\b/is;

function statementOf({ sql, code }: Piece): Statement {
  const inner = code.replace(SET_STATEMENT, '');
  const kind = KINDS.find(([pattern]) => pattern.test(inner))?.[1] ?? 'other';
  if (inner !== code && isDml({ kind })) return { kind, isAlwaysFlagged: true };
  if (kind !== 'setting' && kind !== 'next-transaction') return { kind };
  if (inner !== code || !isRepeatable(code)) return { kind: kindOfUnrepeatable(code) };
  return { kind, setting: settingOf({ sql, code }) };
}

function settingOf({ sql, code }: Piece): Setting {
  const [, target] = /^\s*(use\b|set\s+names\b|set\s[^=,]*=(?=[^,]*$))/i.exec(code) ?? [];
  // A quoted name is masked, and could be any.
  const key = target === undefined || /[`'"]/.test(target) ? sql : target.toLowerCase().replaceAll(/\s/g, '');
  const readsVariables = /^[^=]*=.*@@|\bcharacter\s+set\b|\bcharset\b/is.test(code);
  const affectsParsing = /^\s*use\b|names|char|collation|sql_mode|old_mode/i.test(sql);
  return { sql, key, readsVariables, affectsParsing };
}

/** The server reports the change of any other `SET`, unless it turns those reports off. */
function kindOfUnrepeatable(code: string): StatementKind {
  return /session_track_state_change|insert_id|identity|rand_seed|timestamp/i.test(code)
    ? 'unmovable'
    : 'other';
}

/** The built-in functions whose result depends only on their arguments, and the keywords that may precede a parenthesis. */
const PURE_FUNCTIONS = new Set(
  `abs cast ceil ceiling char_length coalesce concat concat_ws convert elt field find_in_set floor greatest if ifnull instr isnull
  lcase least left length locate lower lpad ltrim mid nullif regexp_instr regexp_replace regexp_substr repeat replace right round
  rpad rtrim strcmp substr substring substring_index trim ucase upper and else in not or select then when`.split(
    /\s+/,
  ),
);
const UNREPEATABLE =
  /\b(?:from|role|password|current_\w+|localtime\w*|utc_\w+|value|timestamp|\w*insert_id|identity|rand_seed\d|session_track_state_change)\b|(?:set|,)\s*(?:global\s|@@global\.\w+\s*:?=)|@@(?:\w+\.)?(?:warning_count|error_count|last_gtid|hostname|server_id|port)\b/i;

function isRepeatable(code: string): boolean {
  if (/^\s*use\b/i.test(code)) return true;
  const calls = [...code.matchAll(/(?<![\w$`])([\w$`]+)\s*\(/g)];
  const isPure = calls.every(([, name = '']) => PURE_FUNCTIONS.has(name.toLowerCase()));
  return isPure && !UNREPEATABLE.test(code) && !USER_VARIABLE.test(code);
}

/** The lookbehind keeps the search linear in a long word, such as a hex literal. */
const NAME = String.raw`(?<![\w$\u0080-\u00FF.\x60"])[\w$\u0080-\u00FF.\x60"]+`;
const SEQUENCE = new RegExp(
  String.raw`\blastval\s*\(\s*${NAME}\s*\)|\bprevious\s+value\s+for\s+${NAME}|${NAME}\.currval\b`,
  'gi',
);
const WARNINGS =
  /\bshow\s+(?:count\s*\(\s*\*\s*\)\s*)?(?:warnings|errors)\b|@@(?:\w+\.)?(?:warning|error)_count\b|\bdiagnostics\b/i;

/** A statement does not read an earlier command's result if one before it has replaced that. */
function readsOf(pieces: readonly Piece[], statements: readonly Statement[]): Reads | undefined {
  const upTo = (kind: StatementKind): string => {
    const index = statements.findIndex((one) => one.kind === kind);
    return (index === -1 ? pieces : pieces.slice(0, index + 1)).map(({ code }) => code).join(';');
  };
  const [first = '', all] = [pieces[0]?.code, pieces.map(({ code }) => code).join(';')];
  const otherWarnings = WARNINGS.test(all) ? 'other' : undefined;
  const reads: Reads = {
    rowCount: /\brow_count\b/i.test(first),
    foundRows: /\bfound_rows\s*\(/i.test(upTo('select')),
    insertId: /\blast_insert_id\b|@@(?:\w+\.)?identity\b/i.test(upTo('insert')),
    warnings: /^\s*show\s+warnings\s*$/i.test(all) ? 'list' : otherWarnings,
    sequences: pieces.flatMap(({ sql, code }) =>
      [...code.matchAll(SEQUENCE)].map(({ 0: found, index }) => sql.slice(index, index + found.length)),
    ),
  };
  const { sequences, ...others } = reads;
  return sequences.length > 0 || Object.values(others).some(Boolean) ? reads : undefined;
}
