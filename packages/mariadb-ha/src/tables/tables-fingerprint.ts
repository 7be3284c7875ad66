/** Detects created and dropped tables without querying the server. Each table is a file in its database's folder. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

const SYSTEM_SCHEMAS = new Set(['mysql', 'performance_schema', 'sys']);

/** Returns a fingerprint that changes when a database in `data`, other than MariaDB's own, gains or loses a table, view or sequence. */
export async function tablesFingerprint(data: string): Promise<string> {
  const entries = await readdir(data, { withFileTypes: true });
  const folders = entries
    .filter((entry) => entry.isDirectory() && !SYSTEM_SCHEMAS.has(entry.name))
    .map(({ name }) => name);
  const marks = folders.toSorted().map(async (name) => {
    const changed = await stat(join(data, name), { bigint: true }).catch(() => undefined);
    return `${name} ${changed?.mtimeNs}`;
  });
  return (await Promise.all(marks)).join('\n');
}
