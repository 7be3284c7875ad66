/**
 * Server-side apply turns a map into null when its last key is removed, and the API server then refuses the App. Leaving the
 * map out instead avoids that. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import { isMap, orUndefined, valueAt } from '@holdfast/base';
import { appFromData } from '@holdfast/spec/parse';

/** Returns the spec without the maps that are empty in it but not in the live one, if that means the same. */
export function withoutEmptiedMaps<Spec>(spec: Spec, live: unknown): Spec {
  const pruned = prune(spec, live);
  if (isDeepStrictEqual(pruned, spec)) return spec;
  // Parsing fails if a required map was left out.
  const isSame = orUndefined(() => isDeepStrictEqual(appFromData(pruned), appFromData(spec)));
  return isSame === true ? (pruned as Spec) : spec;
}

function prune(value: unknown, live: unknown): unknown {
  if (!isMap(value)) return value;
  const entries = Object.entries(value).map(
    ([key, child]) => [key, prune(child, valueAt(live, key))] as const,
  );
  return Object.fromEntries(
    entries.filter(([key, child]) => !(keysOf(child) === 0 && (keysOf(valueAt(live, key)) ?? 0) > 0)),
  );
}

function keysOf(value: unknown): number | undefined {
  return isMap(value) ? Object.keys(value).length : undefined;
}
