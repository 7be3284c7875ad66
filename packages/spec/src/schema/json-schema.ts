/** The schema of `holdfast.yaml` for editors and other tools. */
import * as z from 'zod';
import { keysOf, valueAt } from '@holdfast/base';
import { appFileSchema } from './app-schema.ts';

/**
 * Returns the JSON Schema (draft-07) of the file. It is more lenient than the parser, because it lacks the bounds of
 * durations and sizes, the reserved names and the cross-field rules.
 */
export function appJsonSchema(): object {
  return z.toJSONSchema(appFileSchema, { target: 'draft-07', io: 'input' });
}

/** Building it takes 12 ms, and each unknown key of a file needs it. */
let builtSchema: object | undefined;

/** Returns the keys that the map at `path` allows, or none if the user chooses its keys. */
export function knownKeys(path: readonly string[]): readonly string[] {
  builtSchema ??= appJsonSchema();
  return keysIn(builtSchema, path);
}

/** Like `knownKeys`, for any JSON Schema. */
export function keysIn(whole: object, path: readonly string[]): readonly string[] {
  let schema: unknown = whole;
  for (const key of path) {
    schema =
      valueAt(schema, 'properties', key) ??
      valueAt(schema, 'additionalProperties') ??
      valueAt(schema, 'items');
  }
  return keysOf(valueAt(schema, 'properties'));
}
