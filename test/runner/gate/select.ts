/** Decides which files a part runs, and which parts a change touches. Paths are relative to the repository. */
import { dirname, join } from 'node:path';
import type { Part } from './parts.ts';

type Parts = Readonly<Record<string, Part>>;
/** Returns the text of a file, which is empty if there is none. */
type Read = (file: string) => string;

/** Whether the gate gets more out of a file than `npm test` does. The tests in `src/` get other seeds. */
export function isLong(file: string, parts: Parts, read: Read): boolean {
  if (file.endsWith('.soak.ts') || file.startsWith('src/')) return true;
  const counts = Object.values(parts).flatMap((part) => Object.keys(part.counts ?? {}));
  const signs = ["/soak.ts'", "/counts.ts'", ...counts.map((name) => `HOLDFAST_${name}`)];
  const text = read(file);
  return !file.startsWith('test/runner/') && signs.some((sign) => text.includes(sign));
}

/** Returns the files of each part, in the order in which they start. */
export function filesByPart(long: readonly string[], parts: Parts): Map<string, string[]> {
  const prefixes = Object.values(parts).flatMap(({ tests }) => tests);
  const bestFor = (file: string): string | undefined =>
    prefixes.filter((prefix) => file.startsWith(prefix)).toSorted((a, b) => b.length - a.length)[0];
  return new Map(
    Object.entries(parts).map(([name, { tests }]) => [
      name,
      tests.flatMap((prefix) => long.filter((file) => bestFor(file) === prefix)),
    ]),
  );
}

export function touchedParts(
  changed: readonly string[],
  parts: Parts,
  files: ReadonlyMap<string, readonly string[]>,
  read: Read,
): string[] {
  return Object.entries(parts)
    .filter(([name, { sources }]) => {
      const own = withHelpers(files.get(name) ?? [], read);
      const isSource = (file: string): boolean =>
        !file.endsWith('.test.ts') && sources.some((prefix) => file.startsWith(prefix));
      return changed.some((file) => own.has(file) || isSource(file));
    })
    .map(([name]) => name);
}

/** Imports are not followed into `src/`, where nearly everything would lead to everything. */
export function withHelpers(tests: readonly string[], read: Read): Set<string> {
  const found = new Set(tests);
  for (const file of found)
    for (const [, path = ''] of read(file).matchAll(/ from '(\.[^']+)'/g)) {
      const imported = join(dirname(file), path);
      if (imported.startsWith('test/')) found.add(imported);
    }
  return found;
}
