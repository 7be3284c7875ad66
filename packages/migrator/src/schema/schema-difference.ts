/** Compares two schemas object by object. Pure. */

import type { Schema } from './fingerprint.ts';
import { lineDifference } from './line-difference.ts';

export interface ObjectDifference {
  /** For example, `table member`. */
  readonly object: string;
  /** The expected definition. It is absent if the object should not exist. */
  readonly expected?: string;
  /** The actual definition. It is absent if the object does not exist. */
  readonly found?: string;
}

/**
 * One statement's changes. Here `expected` is an object's definition after the statement, and `found` the one before.
 */
export type SchemaChange = readonly ObjectDifference[];

/** Returns every object that differs, sorted by name. */
export function schemaDifference(expected: Schema, found: Schema): ObjectDifference[] {
  const names: string[] = [];
  for (const [object, text] of expected) if (found.get(object) !== text) names.push(object);
  for (const object of found.keys()) if (!expected.has(object)) names.push(object);
  return names.toSorted().map((object) => difference(object, expected.get(object), found.get(object)));
}

/** Formats differences for the user, with `-` for expected lines and `+` for actual ones. */
export function describeDifference(differences: readonly ObjectDifference[]): string[] {
  return differences.flatMap(({ object, expected, found }) => {
    if (found === undefined) return [`${object}: is missing`];
    if (expected === undefined) return [`${object}: is not expected`];
    return [`${object}: differs`, ...lineDifference(expected, found).map((line) => `  ${line}`)];
  });
}

/** Formats a statement's changes for the user, with `-` for old lines and `+` for new ones. */
export function describeChange(change: SchemaChange): string[] {
  return change.flatMap(({ object, expected: after, found: before }) => {
    if (before === undefined) return [`${object}: is created`];
    if (after === undefined) return [`${object}: is dropped`];
    return [`${object}: is changed`, ...lineDifference(before, after).map((line) => `  ${line}`)];
  });
}

/** Builds one object's difference, omitting a side on which it does not exist. */
export function difference(
  object: string,
  expected: string | undefined,
  found: string | undefined,
): ObjectDifference {
  return {
    object,
    ...(expected === undefined ? {} : { expected }),
    ...(found === undefined ? {} : { found }),
  };
}
