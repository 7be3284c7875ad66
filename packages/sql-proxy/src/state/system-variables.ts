/** A session's system variables as the server has reported them, and the statements that read and set them. Pure. */
import { quotedName } from '@holdfast/mariadb/sql';
import type { FirstRow } from '../protocol/packets.ts';
import type { Piece } from './mask.ts';

/** Values by name, each written as SQL. Equal values have equal text. */
export type Literals = ReadonlyMap<string, string>;

/** What one server has for a new session. */
export interface Defaults {
  /** Servers with the same version and topology have the same one. */
  readonly kind: string;
  /** Every variable that a client can set, in the order in which they must be set. */
  readonly values: Literals;
  /** Those that a session may have otherwise without having set them: they depend on its login, or have been changed while the server runs. */
  readonly unsettled: ReadonlySet<string>;
  /** By a collation's id, what follows `SET NAMES` for it. */
  readonly collations: ReadonlyMap<string, string>;
}

export interface Variables {
  readonly defaults: Defaults;
  /** The values that differ from those defaults, or that the client has set. */
  readonly own: Literals;
  /** The capability `IGNORE_SPACE` has added to the default SQL mode. */
  readonly loginMode?: string;
}

/** These two are no variables, but are read and compared like them. */
const EXPRESSIONS: Readonly<Record<string, string>> = { schema: 'DATABASE()', role: 'CURRENT_ROLE()' };
/** They decide how a statement is parsed. */
export const PARSING = ['schema', 'character_set_client', 'collation_connection', 'sql_mode'];
/** A login or another variable's assignment changes these. */
export const ALWAYS_OWN = [
  'schema',
  'autocommit',
  'character_set_client',
  'character_set_results',
  'collation_connection',
  'collation_database',
  'sql_big_selects',
];
/** Any statement may use these up. */
export const VOLATILE = ['insert_id', 'rand_seed1', 'rand_seed2'];
/** The names of the variables that belong to the server, or that follow from another one or from a result. */
export const NOT_OF_SESSIONS =
  '^(binlog_|gtid_|pseudo_|wsrep_(on$|gtid)|(character_set_database|server_id|sql_log_bin|sql_log_off|log_disabled_statements|enforce_storage_engine|identity|last_insert_id|max_allowed_packet|net_buffer_length|max_user_connections|max_(insert_)?delayed_threads)$)';

const TRANSACTION_VARIABLES = [
  'tx_isolation',
  'tx_read_only',
  'transaction_isolation',
  'transaction_read_only',
];

/** Returns the words of a statement that may name a variable which it sets. */
export function variablesIn({ sql, code }: Piece): string[] {
  // A name in quotes is masked.
  const words = (/[`"]/.test(code) ? sql.toLowerCase() : code).match(/\b\w{1,64}\b/g) ?? [];
  return code.includes('transaction') ? [...words, ...TRANSACTION_VARIABLES] : words;
}

/** As one binary value, the response is short and independent of the session's character sets. The second column shows those. */
export function valuesSql(expressions: readonly string[]): string {
  return `VALUES (CAST(CONCAT_WS(x'00', ${expressions.join(',')}) AS BINARY), _latin1'c') LIMIT 1`;
}

/** Of the few variables that can be NULL, all have text. */
const NULLABLE =
  /^(?:schema|role|character_set_results)$|(?:engine|_table|tmpdir|_variables|_connection|_url)$/;
const NULL = '\u0001';

export function readSql(names: readonly string[], scope = ''): string {
  const expressions = names.map((name) => {
    const expression = EXPRESSIONS[name] ?? `@@${scope}${name}`;
    return NULLABLE.test(name) ? `IFNULL(${expression},x'01')` : expression;
  });
  return valuesSql(expressions);
}

/** @throws Error if a value is missing, as an unexpected NULL would be */
export function parseValues(
  names: readonly string[],
  { row: [text], columns }: FirstRow,
): Map<string, string> {
  const values = text?.split('\0') ?? [];
  if (values.length !== names.length)
    throw new Error(`the server has reported ${values.length} of ${names.length} variables`);
  // This variable also has a collation, which only the definitions of columns show.
  const results = names.indexOf('character_set_results');
  const hasCollation = results !== -1 && values[results] !== NULL && values[results] !== 'binary';
  const literals = new Map<string, string>();
  for (const [index, name] of names.entries()) literals.set(name, literalOf(name, values[index] ?? ''));
  return hasCollation ? literals.set('character_set_results', String(columns[1]?.collation)) : literals;
}

/** In a switchover a thousand sessions report the same values, so each variable's last one is remembered. */
const lastLiterals = new Map<string, { readonly value: string; readonly literal: string }>();

function literalOf(name: string, value: string): string {
  const last = lastLiterals.get(name);
  if (last?.value === value) return last.literal;
  const literal = written(name, value);
  lastLiterals.set(name, { value, literal });
  return literal;
}

function written(name: string, value: string): string {
  if (value === NULL) return 'NULL';
  if (name in EXPRESSIONS) return quotedName(value);
  if (/^(?:-?\d+(?:\.\d+)?|DEFAULT)$/.test(value) && !NULLABLE.test(name)) return value;
  return /^[\w,=+:/. -]+$/.test(value)
    ? `_latin1'${value}'`
    : `x'${Buffer.from(value, 'latin1').toString('hex')}'`;
}

/** @param named the variables that the client may have set, if only to their default */
export function variablesOf(values: Literals, defaults: Defaults, named: ReadonlySet<string>): Variables {
  const mode = values.get('sql_mode') ?? '';
  const isLoginMode = mode.replace(/IGNORE_SPACE,?/, '') === defaults.values.get('sql_mode');
  const differs = (name: string, value: string): boolean =>
    name === 'sql_mode' ? !isLoginMode : value !== defaults.values.get(name) && !name.startsWith('rand_seed');
  const own = new Map<string, string>();
  for (const [name, value] of values) if (named.has(name) || differs(name, value)) own.set(name, value);
  return { defaults, own, ...(isLoginMode && { loginMode: mode }) };
}

/**
 * Returns what a session must be given on a server with these defaults. A session keeps even the values that it has never set. Only after an
 * upgrade or a change of the topology do those follow the server, which may not work with the former ones.
 */
export function valuesToSet({ defaults, own, loginMode }: Variables, next: Defaults): Literals {
  const wanted = new Map<string, string>();
  for (const [name, value] of defaults.values) {
    const hasOtherDefault =
      defaults.kind === next.kind && next.values.get(name) !== value && !ALWAYS_OWN.includes(name);
    if (own.has(name)) wanted.set(name, own.get(name) ?? value);
    else if (hasOtherDefault) wanted.set(name, name === 'sql_mode' ? (loginMode ?? value) : value);
  }
  return wanted;
}

export function setSql(values: Literals, collations?: Defaults['collations']): string[] {
  const { schema = 'NULL', role, system_versioning_asof: asOf, ...others } = Object.fromEntries(values);
  // Only `SET NAMES` gives `character_set_results` another collation than the default. The next assignments undo the rest of it.
  const names = collations?.get(others['character_set_results'] ?? '');
  if (names !== undefined) delete others['character_set_results'];
  const assignments = Object.entries(others).map(([name, value]) => `${name} = ${value}`);
  if (names !== undefined) assignments.unshift(`NAMES ${names}`);
  return [
    ...(role === undefined ? [] : [`SET ROLE ${role === 'NULL' ? 'NONE' : role}`]),
    ...(schema === 'NULL' ? [] : [`USE ${schema}`]),
    `SET ${assignments.join(', ')}`,
    // It is read in the session's time zone.
    ...(asOf === undefined ? [] : [`SET SESSION system_versioning_asof = ${asOf}`]),
  ];
}

/** Returns the name of a value that is not as wanted. A `timestamp` that is not fixed reads as the current time. */
export function differenceIn(found: Literals, wanted: Literals): string | undefined {
  const isClock = (name: string): boolean => name === 'timestamp' && wanted.get(name) === 'DEFAULT';
  return [...wanted.keys(), ...found.keys()].find(
    (name) => found.get(name) !== wanted.get(name) && !isClock(name),
  );
}
