/** Finds in a command's text which results of earlier statements it may read. Pure. */
import type { Row } from '../protocol/packets.ts';
import { masked, type Piece } from './mask.ts';

/** What a statement leaves for later ones. `sequences` are their previous values. */
export type Result = 'rowCount' | 'foundRows' | 'insertId' | 'lastGtid' | 'warnings' | 'sequences';

/** The server searches stored code with these too. `LAST_INSERT_ID` with an argument reads nothing. */
export const READERS: Readonly<Record<Result, RegExp>> = {
  rowCount: /\brow_count\b/i,
  foundRows: /\bfound_rows\W*\(/i,
  insertId: /\blast_insert_id\b(?!\s*\(\s*[\w\x60'"@?(])|@@(?:\w+\.)?identity\b/i,
  lastGtid: /\blast_gtid\b/i,
  warnings:
    /\bshow\s+(?:count[\s(*)]+)?(?:warnings|errors)\b|\b(?:warning|error)_count\b|\bget\s+(?:current\s+)?diagnostics\b/i,
  sequences: /\b(?:lastval|currval|previous\s+value)\b/i,
};
const RESULTS = Object.keys(READERS) as Result[];
/** Dynamic SQL whose text is not a literal may read these. */
const OF_UNSEEN_TEXT: readonly Result[] = ['rowCount', 'foundRows', 'insertId', 'sequences'];
const RUNS_UNSEEN_TEXT = /\bexecute\b(?!\s+immediate\s*'[^']*'\s*(?:using\b|;|$))/;

export type Reads = ReadonlySet<Result>;

export function readsIn(text: string): Result[] {
  return RESULTS.filter((result) => READERS[result].test(text));
}

/** A statement does not read an earlier command's result if one before it has replaced that. */
export function readsOf(
  statements: readonly { readonly kind: string; readonly piece?: Piece }[],
): Reads | undefined {
  const reads = new Set<Result>();
  const replaced = new Set<Result>();
  for (const { kind, piece: { sql, code } = { sql: '', code: '' } } of statements) {
    const isDynamic = kind === 'program' && RUNS_UNSEEN_TEXT.test(code);
    for (const result of [
      ...readsIn(code.startsWith('prepare') ? sql : code),
      ...(isDynamic ? OF_UNSEEN_TEXT : []),
    ])
      if (!replaced.has(result)) reads.add(result);
    replaced.add('rowCount');
    if (kind === 'select') replaced.add('foundRows');
  }
  return reads.size > 0 ? reads : undefined;
}

/** These need the warnings themselves, and not only their number. */
export const READS_CONDITIONS = /\bshow\s+(?:warnings|errors)\b|\bdiagnostics\b/;
const LIST = /^show (warnings|errors)(?: limit (\d+)(?: ?, ?(\d+)| offset (\d+))?)?$/;

/** Returns the rows that a `SHOW WARNINGS` or `SHOW ERRORS` gives, or undefined for any other statement. */
export function listedBy(code: string, rows: readonly Row[]): Row[] | undefined {
  const [whole, level, first, second, offset = 0] = LIST.exec(code) ?? [];
  if (whole === undefined) return undefined;
  const from = Number(second === undefined ? offset : first);
  const ofLevel = rows.filter(([own]) => level === 'warnings' || own?.replaceAll('\0', '') === 'Error');
  return ofLevel.slice(from, from + Number(second ?? first ?? Infinity));
}

const GTID_COLUMN =
  /(?<=(?:\bselect|,)\s*)@@(?:session\.|local\.)?last_gtid(?=\s*(?:(as\b)|,|$|\b(?:from|limit)\b))/iy;

/** Puts a value in place of `@@last_gtid`, if that is a column of its own. Anywhere else, it would change a column's name. */
export function withGtid(sql: string, hasEscapes: boolean, gtid: string): string | undefined {
  const code = masked(sql, hasEscapes);
  const from = code.search(/@@(?:\w+\.)?last_gtid/i);
  GTID_COLUMN.lastIndex = from;
  const found = GTID_COLUMN.exec(code);
  if (found === null) return undefined;
  const to = from + found[0].length;
  const before = code.slice(0, from);
  if (before.split('(').length !== before.split(')').length || READERS.lastGtid.test(code.slice(to)))
    return undefined;
  const alias = found[1] === undefined ? ` AS \`${found[0]}\`` : '';
  return `${sql.slice(0, from)}CONCAT(${found[0]}, _latin1'${gtid}')${alias}${sql.slice(to)}`;
}

/** The lookbehind keeps the search linear in a long word, such as a hex literal. */
const NAME = String.raw`(?<![\w$\u0080-\u00FF.\x60"])[\w$\u0080-\u00FF.\x60"]+`;
const SEQUENCE = new RegExp(
  String.raw`\blastval\s*\(\s*${NAME}\s*\)|\bprevious\s+value\s+for\s+${NAME}|${NAME}\.currval\b`,
  'gi',
);

/** Returns the expressions that read a sequence's previous value. */
export function sequencesIn(sql: string, hasEscapes: boolean): string[] {
  return [...masked(sql, hasEscapes).matchAll(SEQUENCE)].map(({ 0: found, index }) =>
    sql.slice(index, index + found.length),
  );
}
