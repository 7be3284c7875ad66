/** Lists the paths at which two values differ, and masks values that may be secrets. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { isMap } from '@holdfast/base';
import { formatPath } from '@holdfast/spec/parse';
import { nameOf } from '../../platform/observe/difference.ts';

export interface Difference {
  readonly path: string;
  /** Absent when the value does not exist on that side. */
  readonly before?: string;
  readonly after?: string;
}

/** Whether the value at a path may be shown. */
export type MayShow = (path: readonly string[]) => boolean;

const LONGEST_VALUE = 200;
/** The keys of an App's spec that may hold a password. */
const SECRET_KEYS = new Set(['value', 'body', 'headers']);

/** Masks the literal values of environment variables, files, database URLs and smoke requests. */
export function mayShowOfSpec(path: readonly string[]): boolean {
  const [first = ''] = path;
  const isBelow =
    first === 'smoke' || first === 'database' || ['env', 'files', 'podPatch'].includes(path[2] ?? '');
  return !isBelow || !path.some((key, index) => index > 0 && SECRET_KEYS.has(key));
}

export function differences(
  before: unknown,
  after: unknown,
  mayShow: MayShow,
  path: readonly string[] = [],
): Difference[] {
  if (isDeepStrictEqual(before, after)) return [];
  if (!isMap(before) && !isMap(after)) return leaf(before, after, mayShow, path);
  const old = asMap(before);
  const now = asMap(after);
  if (old === undefined || now === undefined) return leaf(before, after, mayShow, path);
  const keys = [...new Set([...Object.keys(old), ...Object.keys(now)])].toSorted();
  return keys.flatMap((key) => differences(old[key], now[key], mayShow, [...path, key]));
}

/** A missing map is compared as an empty one, so that each of the other side's keys is listed. */
function asMap(value: unknown): Readonly<Record<string, unknown>> | undefined {
  if (value === undefined) return {};
  return isMap(value) ? value : undefined;
}

function leaf(before: unknown, after: unknown, mayShow: MayShow, path: readonly string[]): Difference[] {
  const both = [before, after].every(Array.isArray);
  if (both) return ofLists(before as unknown[], after as unknown[], mayShow, path);
  const shown = (value: unknown): string => (mayShow(path) ? shortened(value) : '(not shown)');
  return [
    {
      path: formatPath(path),
      ...(before === undefined ? {} : { before: shown(before) }),
      ...(after === undefined ? {} : { after: shown(after) }),
    },
  ];
}

/** List items are matched by `name` if they have one, and otherwise by position. */
function ofLists(
  before: readonly unknown[],
  after: readonly unknown[],
  mayShow: MayShow,
  path: readonly string[],
): Difference[] {
  return differences(byName(before), byName(after), mayShow, path);
}

function byName(list: readonly unknown[]): Record<string, unknown> {
  return Object.fromEntries(list.map((item, index) => [nameOf(item) ?? String(index), item]));
}

function shortened(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return text.length <= LONGEST_VALUE ? text : `${text.slice(0, LONGEST_VALUE)}...`;
}
