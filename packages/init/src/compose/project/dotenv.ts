/** Parses `.env` and `env_file` as Compose does, which differs from `envFrom` mainly by expanding variables. Pure. */
import { interpolate, type Lookup } from './interpolate.ts';
import { invalid } from './invalid.ts';
import type { ComposeText } from './parse-compose.ts';
import { withoutMarks } from './placeholder.ts';

/** White space, a comment, a name alone, or an assignment, whose value may span lines if it is quoted. */
const ENTRY =
  /\s+|#.*|(?:export[ \t]+)?([\p{L}\p{N}_.[\]-]+)[ \t]*(?:\n|$|[=:][ \t]*(?:"((?:\\[^]|[^"\\])*)"|'((?:\\[^]|[^'\\])*)'|(?![ \t"'])(.*)))/uy;
const RAW_ENTRY = /\s+|#.*|([^\s=]+)(?:=(.*))?/y;

const ESCAPES: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  $: '$$',
  '"': '"',
  '\\': '\\',
};

export interface Dotenv extends ComposeText {
  /** With `format: raw`, quotes and dollar signs are ordinary characters. */
  readonly isRaw?: boolean;
}

/**
 * Later files override earlier ones. In a reference, `outer` takes precedence over the files' own variables.
 * @throws UserError with the number of a bad line, but not its text
 */
export function parseDotenvs(files: readonly Dotenv[], outer: Lookup): Map<string, string> {
  const variables = new Map<string, string>();
  const lookup: Lookup = (name) => outer(name) ?? variables.get(name);
  for (const file of files)
    for (const [, name, ...forms] of entriesIn(file)) {
      if (name === undefined) continue;
      const value = (file.isRaw === true ? forms[0] : valueOf(forms, lookup, file.name)) ?? outer(name);
      if (value !== undefined) variables.set(name, value);
    }
  return variables;
}

function entriesIn({ name, text, isRaw }: Dotenv): RegExpExecArray[] {
  const lines = withoutMarks(text).replaceAll(/\r\n?/g, '\n');
  const entries = [...lines.matchAll(new RegExp(isRaw === true ? RAW_ENTRY : ENTRY, 'guy'))];
  const read = entries.map(([entry]) => entry).join('');
  if (read === lines) return entries;
  throw invalid(`${name}:${read.split('\n').length}: expected NAME=value, with every quote closed`);
}

function valueOf(
  [double, single, plain]: readonly (string | undefined)[],
  lookup: Lookup,
  file: string,
): string | undefined {
  if (single !== undefined) return single.replaceAll(/\\[^]/g, (escape) => (escape === "\\'" ? "'" : escape));
  const text =
    double?.replaceAll(/\\(.)/g, (escape, letter: string) => ESCAPES[letter] ?? escape) ??
    plain?.replace(/ #.*/, '').trimEnd();
  return text === undefined ? undefined : interpolate(text, lookup, file);
}
