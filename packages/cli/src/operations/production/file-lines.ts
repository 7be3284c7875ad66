/** Writes settings as the lines to paste into a file that already has some of their keys. Pure. */
import { valueAt } from '@holdfast/base';
import { toYaml } from '@holdfast/base/yaml';
import type { Setting } from './checklist.ts';

export interface FileLines {
  /** The key in the file below which the lines go. It is empty for the top level. */
  readonly under: readonly string[];
  /** They are not indented, and replace any that have the same key. */
  readonly lines: string;
}

/**
 * YAML allows each key once, so the lines begin below the deepest key that the file has.
 * @param data the file's content
 */
export function fileLines(settings: readonly Setting[], data: unknown): FileLines[] {
  const groups = new Map<string, { under: readonly string[]; map: Record<string, unknown> }>();
  for (const [path, value] of settings) {
    const missing = path.findIndex((_, index) => valueAt(data, ...path.slice(0, index + 1)) === undefined);
    const under = path.slice(0, missing);
    const group = groups.getOrInsertComputed(under.join('.'), () => ({ under, map: {} }));
    let map = group.map;
    for (const key of path.slice(under.length, -1)) map = (map[key] ??= {}) as Record<string, unknown>;
    map[path.at(-1) ?? ''] = value;
  }
  return [...groups.values()].map(({ under, map }) => ({ under, lines: toYaml(map).trimEnd() }));
}
