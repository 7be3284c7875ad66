/** Reads this system's time zones, to load them into a new server. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { offsetChanges, type OffsetChange } from './offset-changes.ts';
import type { NamedZone } from './zone-tables.ts';

const FOLDER = '/usr/share/zoneinfo';
/** These folders repeat the same zones, in one case with leap seconds, which MariaDB ignores. */
const COPIES = /^(?:posix|right)(?:\/|$)/;

const HEADER = 44;
/** The range of a TIMESTAMP, in seconds since 1970. All earlier times count as having one offset. */
const LONG_BEFORE = -(2 ** 31);
const FIRST = 0;
const LAST = 2 ** 31 - 1;
const YEAR = 366 * 86_400;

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

/**
 * Parses a system time zone file in the TZif format (RFC 9636).
 * Returns the offset changes within the range of a TIMESTAMP. Returns undefined if this is not a TZif file, or if it
 * leaves later changes to a rule in its footer.
 */
function readZoneFile(content: Buffer): OffsetChange[] | undefined {
  if (content.toString('latin1', 0, 4) !== 'TZif' || content[4] === 0) return undefined;
  // The first block has 32-bit times for old readers, and is skipped.
  const start = HEADER + sizeOf(content, 0, 4);
  const times = content.readUInt32BE(start + 32);
  const types = content.readUInt32BE(start + 36);
  const timesAt = start + HEADER;
  const typesAt = timesAt + 9 * times;
  const offsetOf = (type: number): number => content.readInt32BE(typesAt + 6 * type);
  const all = Array.from({ length: times }, (_, index) => ({
    at: Number(content.readBigInt64BE(timesAt + 8 * index)),
    offset: offsetOf(content[timesAt + 8 * times + index] ?? 0),
  }));
  const rule =
    content
      .toString('latin1', typesAt + 6 * types)
      .trimEnd()
      .split('\n')
      .at(-1) ?? '';
  if (rule.includes(',') && (all.at(-1)?.at ?? 0) < LAST - YEAR) return undefined;
  const before = all.findLast(({ at }) => at <= FIRST)?.offset ?? offsetOf(0);
  const since = all.filter(({ at }) => at > FIRST && at <= LAST);
  return [{ at: LONG_BEFORE, offset: before }, ...since].filter(
    ({ offset }, index, changes) => offset !== changes[index - 1]?.offset,
  );
}

/** Returns the size of the data block after a header, given the size of one time value. */
function sizeOf(content: Buffer, header: number, timeBytes: number): number {
  const [utc = 0, standard = 0, leaps = 0, times = 0, types = 0, characters = 0] = [0, 1, 2, 3, 4, 5].map(
    (index) => content.readUInt32BE(header + 20 + 4 * index),
  );
  return times * (timeBytes + 1) + types * 6 + characters + leaps * (timeBytes + 4) + standard + utc;
}
