/**
 * Where an object differs from what it should be. Only what is wanted is compared: the API server adds
 * defaults, and others may own keys of their own. Pure.
 */
import type { FieldTree } from '../../../kube/managed-fields.ts';
import { quantity } from '../../../kube/quantity.ts';

/**
 * Path of the first difference, such as `spec.replicas`; undefined when everything wanted is there.
 * @param settled fields that are as they should be, whatever stands there
 */
export function differenceOf(wanted: unknown, live: unknown, settled?: FieldTree): string | undefined {
  return difference(wanted, live, { path: [], settled });
}

interface Place {
  readonly path: readonly string[];
  readonly settled: FieldTree | undefined;
}

function difference(wanted: unknown, live: unknown, place: Place): string | undefined {
  if (wanted === undefined || isSettled(place)) return undefined;
  if (Array.isArray(wanted)) return differenceOfLists(wanted, live, place);
  if (isMap(wanted)) return differenceOfMaps(wanted, live, place);
  const isSame = isSameValue(wanted, live) || isSameAmount(wanted, live, place.path);
  return isSame ? undefined : where(place.path);
}

function isSettled({ settled }: Place): boolean {
  return settled !== undefined && Object.keys(settled).length === 0;
}

function differenceOfMaps(
  wanted: Readonly<Record<string, unknown>>,
  live: unknown,
  { path, settled }: Place,
): string | undefined {
  const known = isMap(live) ? live : {};
  if (!isMap(live) && settled === undefined)
    return isEmpty(wanted) && live === undefined ? undefined : where(path);
  return first(Object.entries(wanted), ([key, value]) =>
    difference(value, known[key], { path: [...path, key], settled: settled?.[`f:${key}`] }),
  );
}

/** Lists of named things are maps by name, as the API server sees them; others are compared in order. */
function differenceOfLists(wanted: readonly unknown[], live: unknown, place: Place): string | undefined {
  const { path, settled } = place;
  const keys = Object.keys(settled ?? {}).filter((step) => step.startsWith('k:'));
  if (keys.length > 0) return differenceByKeys(wanted, Array.isArray(live) ? live : [], { ...place, keys });
  if (!Array.isArray(live)) return wanted.length === 0 && live === undefined ? undefined : where(path);
  const list: readonly unknown[] = live;
  if (wanted.length > 0 && wanted.every((item) => nameOf(item) !== undefined)) {
    return first(wanted, (item) => {
      const name = nameOf(item) ?? '';
      const other = list.find((candidate) => nameOf(candidate) === name) ?? null;
      return difference(item, other, { path: [...path, name], settled: undefined });
    });
  }
  if (list.length !== wanted.length) return where(path);
  return first([...wanted.entries()], ([index, item]) =>
    difference(item, list[index], { path: [...path, String(index)], settled: undefined }),
  );
}

/** As the API server tells the items of this list apart; those of others are theirs. */
function differenceByKeys(
  wanted: readonly unknown[],
  live: readonly unknown[],
  { path, settled, keys }: Place & { readonly keys: readonly string[] },
): string | undefined {
  return first([...wanted.entries()], ([index, item]) => {
    const step = keys.find((key) => hasKey(item, key));
    const at = [...path, nameOf(item) ?? String(index)];
    if (step === undefined) return where(at);
    const other = live.find((candidate) => hasKey(candidate, step));
    return difference(item, other, { path: at, settled: settled?.[step] });
  });
}

/** What an item does not say is a default. @param step such as `k:{"containerPort":80,"protocol":"TCP"}` */
function hasKey(item: unknown, step: string): boolean {
  const key = JSON.parse(step.slice(2)) as Readonly<Record<string, unknown>>;
  return isMap(item) && Object.entries(key).every(([name, value]) => (item[name] ?? value) === value);
}

function first<T>(items: readonly T[], find: (item: T) => string | undefined): string | undefined {
  for (const item of items) {
    const found = find(item);
    if (found !== undefined) return found;
  }
  return undefined;
}

function isSameValue(wanted: unknown, live: unknown): boolean {
  if (wanted === live) return true;
  // An empty value and an absent one are the same to the API server.
  return wanted === '' && live === undefined;
}

/** The same amount may be written in several ways: `0.5` and `500m`, `1Gi` and `1024Mi`. */
function isSameAmount(wanted: unknown, live: unknown, path: readonly string[]): boolean {
  return path.includes('resources') && quantity(wanted) !== undefined && quantity(wanted) === quantity(live);
}

function nameOf(item: unknown): string | undefined {
  return isMap(item) && typeof item['name'] === 'string' ? item['name'] : undefined;
}

function isMap(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isEmpty(map: object): boolean {
  return Object.keys(map).length === 0;
}

function where(path: readonly string[]): string {
  return path.join('.');
}
