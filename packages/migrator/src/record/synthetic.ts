/**
 * Generates synthetic replacements for the values that an application sends. Each is one of a few fixed values, and
 * reveals only the original's kind and its length rounded down to a power of two. Only ENUM and SET members from the
 * schema are kept. Pure.
 */

import { parseJson } from '@holdfast/base';
import { literal } from '../lint/replay/execute-text.ts';
import type { Parameter } from '../lint/recording.ts';

/** A replacement value, as a parameter and as an SQL literal for places that allow no parameter. */
export interface Synthetic {
  readonly parameter: Parameter;
  readonly inline: string;
}

/** The schema's words that may be kept, by their lower-case form. */
export type SchemaWords = ReadonlyMap<string, string>;

/** A string of at least `longText` characters has the type `text`. No replacement is longer than `longestText`. */
const longText = 256;
const longestText = 4_096;
const longestBlob = 1_024;

const date = /^\d{4}-\d\d?-\d\d?$/;
const dateTime = /^\d{4}-\d\d?-\d\d?[ T]\d\d?:\d\d(?::\d\d)?(?<fraction>\.\d+)?(?<zone>Z|[+-]\d\d:?\d\d)?$/;
const time = /^-?\d{1,3}:\d\d(?::\d\d(?:\.\d+)?)?$/;
const uuid = /^[\da-f]{8}-[\da-f]{4}-[\da-f]{4}-[\da-f]{4}-[\da-f]{12}$/i;
const decimalText = /^-?\d+\.(?<fraction>\d+)$/;
const jsonPath = /^\$(?:$|[.[])/;

/** Replaces a string. */
export function syntheticText(text: string, words: SchemaWords): Synthetic {
  return (
    timeLike(text) ??
    numberLike(text) ??
    documentLike(text) ??
    of('varchar', schemaText(text, words) ?? plainText(text))
  );
}

/** Replaces an unsigned numeric literal. */
export function syntheticNumber(text: string): Synthetic {
  if (/^\d+$/.test(text)) return integer(text);
  const fraction = /^\d*\.(?<fraction>\d*)$/.exec(text)?.groups?.['fraction'];
  return fraction === undefined ? of('double', '1e0') : of('decimal', decimal(fraction));
}

/** Replaces a LIMIT value with zero, one or several. */
export function syntheticRowCount(text: string): Synthetic {
  return of('int', Number(text) > 1 ? severalRows : Number(text));
}

const severalRows = 10;

/** Replaces a binary value. */
export function syntheticBytes(length: number): Synthetic {
  return of('blob', '61'.repeat(lengthClass(Math.min(length, longestBlob))));
}

/** Stands for a value that the general log does not show. Its type tells the replay that it is unknown. */
export const unseen: Synthetic = of('unknown', null);

function timeLike(text: string): Synthetic | undefined {
  if (date.test(text)) return of('date', '2020-01-20');
  if (time.test(text)) return of('time', '03:14:08');
  const moment = dateTime.exec(text)?.groups;
  if (!moment) return undefined;
  const fraction = moment['fraction'] === undefined ? '' : '.123456'.slice(0, moment['fraction'].length);
  if (moment['zone'] === undefined) return of('datetime', `2020-01-20 03:14:08${fraction}`);
  return of('varchar', `2020-01-20T03:14:08${fraction}${moment['zone'] === 'Z' ? 'Z' : '+00:00'}`);
}

function numberLike(text: string): Synthetic | undefined {
  if (/^-?\d+$/.test(text)) return of('varchar', '1'.repeat(lengthClass(text.length)));
  const fraction = decimalText.exec(text)?.groups?.['fraction'];
  return fraction === undefined ? undefined : of('decimal', decimal(fraction));
}

function documentLike(text: string): Synthetic | undefined {
  if (uuid.test(text)) return of('varchar', '00000000-0000-4000-8000-000000000001');
  if (jsonPath.test(text)) return of('varchar', '$.x');
  if (!/^\s*[{[]/.test(text)) return undefined;
  const parsed = parseJson(text);
  // The text may only start like JSON.
  return parsed === undefined ? undefined : of('json', Array.isArray(parsed) ? '[]' : '{}');
}

/** Returns an ENUM member or a list of SET members in the schema's spelling. */
function schemaText(text: string, words: SchemaWords): string | undefined {
  const members = text.split(',').map((member) => words.get(member.toLowerCase()));
  return members.includes(undefined) ? undefined : members.join(',');
}

/** Keeps a leading and a trailing LIKE wildcard. */
function plainText(text: string): string {
  if (text === '') return '';
  const first = text.startsWith('%') ? '%' : '';
  const last = text.length > 1 && text.endsWith('%') ? '%' : '';
  const rest = text.length - first.length - last.length;
  return rest === 0 ? `${first}${last}` : `${first}${'x'.repeat(lengthClass(rest))}${last}`;
}

/** Rounds down to a power of two. */
function lengthClass(length: number): number {
  return length <= 0 ? 0 : 2 ** Math.floor(Math.log2(Math.min(length, longestText)));
}

/** Zero is kept, because it usually means "none" and not a quantity. */
function integer(text: string): Synthetic {
  return of(text.length < 10 ? 'int' : 'bigint', /^0+$/.test(text) ? 0 : 1);
}

function decimal(fraction: string): string {
  return fraction === '' ? '1' : `1.${'1'.padEnd(Math.min(fraction.length, 30), '0')}`;
}

function of(type: Parameter['type'], value: Parameter['value']): Synthetic {
  const isLong = type === 'varchar' && String(value).length >= longText;
  const parameter: Parameter = { type: isLong ? 'text' : type, value };
  return { parameter, inline: literal(parameter) };
}
