/** Generates the contents of MariaDB's time zone tables, which are empty on a new server. Pure. */
import type { OffsetChange } from './offset-changes.ts';

export interface NamedZone {
  /** All names of one time zone. */
  readonly names: readonly string[];
  readonly changes: readonly OffsetChange[];
}

/**
 * The server syncs to disk after each statement, so there should be few. During bootstrap it accepts lines of at most
 * 20,000 bytes and statements of at most 60,000.
 */
const MOST_ROWS = 1_500;

/** Returns the INSERT statements for the `mysql` database. */
export function timeZoneTables(zones: readonly NamedZone[]): string[] {
  const rows = zones.map(({ names, changes }, index) => {
    const id = index + 1;
    const offsets = [...new Set(changes.map(({ offset }) => offset))];
    return {
      zone: `(${id},'N')`,
      names: names.map((name) => `('${name}',${id})`),
      types: offsets.map((offset, type) => `(${id},${type},${offset},0,'')`),
      transitions: changes.map(({ at, offset }) => `(${id},${at},${offsets.indexOf(offset)})`),
    };
  });
  return [
    ...insert(
      'time_zone',
      rows.map(({ zone }) => zone),
    ),
    ...insert(
      'time_zone_name',
      rows.flatMap(({ names }) => names),
    ),
    ...insert(
      'time_zone_transition_type',
      rows.flatMap(({ types }) => types),
    ),
    ...insert(
      'time_zone_transition',
      rows.flatMap(({ transitions }) => transitions),
    ),
  ];
}

function insert(table: string, rows: readonly string[]): string[] {
  const statements = Array.from({ length: Math.ceil(rows.length / MOST_ROWS) }, (_, index) =>
    rows.slice(index * MOST_ROWS, (index + 1) * MOST_ROWS).join(',\n'),
  );
  return statements.map((values) => `INSERT INTO ${table} VALUES ${values};`);
}
