/**
 * Finds where a live object differs from the desired one. Only desired fields are compared, because the API server adds
 * defaults and other managers may own other fields. Pure.
 */
import { isMap } from '@holdfast/base';
import { quantity, type FieldTree } from '@holdfast/kube';

/**
 * Returns the path of the first difference, such as `spec.replicas`, or undefined if there is none.
 * @param settled fields that count as equal whatever their value
 */
export function differenceOf(desired: unknown, live: unknown, settled?: FieldTree): string | undefined {
  return difference(desired, live, { path: [], settled });
}

interface FieldPosition {
  readonly path: readonly string[];
  readonly settled: FieldTree | undefined;
}

function difference(desired: unknown, live: unknown, position: FieldPosition): string | undefined {
  if (desired === undefined || isSettled(position)) return undefined;
  if (Array.isArray(desired)) return differenceOfLists(desired, live, position);
  if (isMap(desired)) return differenceOfMaps(desired, live, position);
  const isSame = isSameValue(desired, live) || isSameAmount(desired, live, position.path);
  return isSame ? undefined : where(position.path);
}

function isSettled({ settled }: FieldPosition): boolean {
  return settled !== undefined && Object.keys(settled).length === 0;
}

function differenceOfMaps(
  desired: Readonly<Record<string, unknown>>,
  live: unknown,
  { path, settled }: FieldPosition,
): string | undefined {
  const known = isMap(live) ? live : {};
  if (!isMap(live) && settled === undefined)
    return isEmpty(desired) && live === undefined ? undefined : where(path);
  return first(Object.entries(desired), ([key, value]) =>
    difference(value, known[key], { path: [...path, key], settled: settled?.[`f:${key}`] }),
  );
}

/** A list of named items is compared as a map by name, as the API server does. Other lists are compared in order. */
function differenceOfLists(
  desired: readonly unknown[],
  live: unknown,
  position: FieldPosition,
): string | undefined {
  const { path, settled } = position;
  const keys = Object.keys(settled ?? {}).filter((step) => step.startsWith('k:'));
  if (keys.length > 0)
    return differenceByKeys(desired, Array.isArray(live) ? live : [], { ...position, keys });
  if (!Array.isArray(live)) return desired.length === 0 && live === undefined ? undefined : where(path);
  const list: readonly unknown[] = live;
  if (desired.length > 0 && desired.every((item) => nameOf(item) !== undefined)) {
    return first(desired, (item) => {
      const name = nameOf(item) ?? '';
      const other = list.find((candidate) => nameOf(candidate) === name) ?? null;
      return difference(item, other, { path: [...path, name], settled: undefined });
    });
  }
  if (list.length !== desired.length) return where(path);
  return first([...desired.entries()], ([index, item]) =>
    difference(item, list[index], { path: [...path, String(index)], settled: undefined }),
  );
}

/** Matches items by the list's merge keys, as the API server does. Items that belong to other managers are ignored. */
function differenceByKeys(
  desired: readonly unknown[],
  live: readonly unknown[],
  { path, settled, keys }: FieldPosition & { readonly keys: readonly string[] },
): string | undefined {
  return first([...desired.entries()], ([index, item]) => {
    const step = keys.find((key) => hasKey(item, key));
    const at = [...path, nameOf(item) ?? String(index)];
    if (step === undefined) return where(at);
    const other = live.find((candidate) => hasKey(candidate, step));
    return difference(item, other, { path: at, settled: settled?.[step] });
  });
}

/**
 * A key field that the item omits is assumed to be defaulted.
 * @param step such as `k:{"containerPort":80,"protocol":"TCP"}`
 */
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

function isSameValue(desired: unknown, live: unknown): boolean {
  if (desired === live) return true;
  // The API server does not distinguish an empty string from an absent value.
  return desired === '' && live === undefined;
}

/** A quantity can be written in several ways, such as `0.5` and `500m`, or `1Gi` and `1024Mi`. */
function isSameAmount(desired: unknown, live: unknown, path: readonly string[]): boolean {
  return (
    path.includes('resources') && quantity(desired) !== undefined && quantity(desired) === quantity(live)
  );
}

export function nameOf(item: unknown): string | undefined {
  return isMap(item) && typeof item['name'] === 'string' ? item['name'] : undefined;
}

function isEmpty(map: object): boolean {
  return Object.keys(map).length === 0;
}

function where(path: readonly string[]): string {
  return path.join('.');
}
