/** The findings that several cross-field rules share. Their paths are typed, so the compiler sees a renamed key. Pure. */
import { nearestName } from '@holdfast/base/text';
import type { AppSpec } from '../schema/app-schema.ts';
import type { ValidationFinding } from './finding.ts';

/** The keys that lead to any place in `Value`. A list index is written as text. */
export type KeyPath<Value> =
  | readonly []
  | (Value extends readonly (infer Item)[]
      ? readonly [string, ...KeyPath<Item>]
      : Value extends object
        ? { [Key in keyof Value & string]: readonly [Key, ...KeyPath<Value[Key]>] }[keyof Value & string]
        : never);

export type SpecPath = KeyPath<AppSpec>;

export interface RuleFinding extends ValidationFinding {
  readonly path: SpecPath;
}

export function wrongValue(path: SpecPath, problem: string, expected: string): RuleFinding {
  return { path, part: 'value', message: `${problem}; expected ${expected}`, expected };
}

export function expectedValue(path: SpecPath, expected: string): RuleFinding {
  return { path, part: 'value', message: `expected ${expected}`, expected };
}

export function refusedKey(path: SpecPath, why: string): RuleFinding {
  return { path, part: 'key', message: `remove it: ${why}`, expected: 'no such key' };
}

/** Returns a finding for each of `keys` that is written in `map`, which is at `path`. */
export function refused<Keys extends object>(
  map: Keys | null | undefined,
  path: SpecPath,
  keys: readonly NoInfer<keyof Keys & string>[],
  why: string,
): RuleFinding[] {
  // `keys` is checked against the map, and `path` against the schema.
  return keys
    .filter((key) => map?.[key] !== undefined)
    .map((key) => refusedKey([...path, key] as readonly string[] as SpecPath, why));
}

/** Returns the finding for an unknown service, with the nearest name as a suggestion. */
export function unknownService(path: SpecPath, wrong: string, services: readonly string[]): RuleFinding {
  const nearest = nearestName(wrong, services);
  const expected = `one of the services ${services.join(', ')}`;
  const hint = nearest === undefined ? `expected ${expected}` : `did you mean "${nearest}"?`;
  const message = `there is no service ${JSON.stringify(wrong)}; ${hint}`;
  return { path, part: 'value', message, expected, ...(nearest === undefined ? {} : { nearest }) };
}
