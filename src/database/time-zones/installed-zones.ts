/** Reads this system's time zones, to load them into a new server. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { offsetChanges } from './offset-changes.ts';
import { readZoneFile } from './zone-file.ts';
import type { NamedZone } from './zone-tables.ts';

const FOLDER = '/usr/share/zoneinfo';
/** These folders repeat the same zones, in one case with leap seconds, which MariaDB ignores. */
const COPIES = /^(?:posix|right)(?:\/|$)/;

/** Returns an empty list if the system has no time zone files. */
export async function installedZones(): Promise<NamedZone[]> {
  const files = await readdir(FOLDER, { recursive: true, withFileTypes: true }).catch(() => []);
  const names = files
    .filter((file) => !file.isDirectory())
    .map((file) => join(file.parentPath, file.name).slice(FOLDER.length + 1))
    .filter((name) => /^[A-Z][\w+/-]*$/.test(name) && !COPIES.test(name));
  const found = await Promise.all(
    names.toSorted().map(async (name) => {
      const content = await readFile(join(FOLDER, name));
      const isZone = content.toString('latin1', 0, 4) === 'TZif';
      return isZone ? { name, changes: readZoneFile(content) ?? offsetChanges(name) } : undefined;
    }),
  );
  // Many zones differ only before the range of a TIMESTAMP, so they are merged.
  const alike = Map.groupBy(
    found.filter((zone) => zone !== undefined),
    ({ changes }) => changes.map(({ at, offset }) => `${at} ${offset}`).join(),
  );
  return [...alike.values()].map((zones) => ({
    names: zones.map(({ name }) => name),
    changes: zones[0]?.changes ?? [],
  }));
}
