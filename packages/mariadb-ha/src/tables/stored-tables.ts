/** Reads the tables of a data folder, whether its server runs, has stopped or has crashed. */
import { copyFile, mkdir, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { storedDatabases } from '@holdfast/mariadb';
import { allTablesQuery, tablesIn, type TableFacts } from '@holdfast/mariadb/tables';
import { startTool, type ToolEnvironment } from '../programs/tools.ts';
import { offlineServer } from '../programs/offline-server.ts';

const READ_TIMEOUT_MS = 120_000;

/**
 * A throwaway server reads copies of the definition files, so the data is never opened or recovered.
 * @throws OperationError when that server fails
 */
export async function storedTables(
  data: string,
  database: string,
  environment: ToolEnvironment,
): Promise<TableFacts[]> {
  const scratch = await mkdtemp(join(environment.scratch, 'holdfast-tables-'));
  try {
    const copy = join(scratch, 'data');
    const result = join(scratch, 'tables');
    await copyDefinitions(data, copy);
    const tables = allTablesQuery(await storedDatabases(copy, database));
    const command = [
      ...offlineServer(copy, { ...environment, scratch }),
      '--bootstrap',
      '--innodb-log-file-size=4M',
    ];
    const { child, done } = startTool(command, environment, AbortSignal.timeout(READ_TIMEOUT_MS));
    // If it exits before it has read this, `done` says why.
    child.stdin?.on('error', () => undefined);
    child.stdin?.end(
      `SELECT JSON_OBJECT('name', name, 'engine', engine, 'hasKey', hasKey, 'other', other) FROM (${tables}) tables_found ` +
        "INTO OUTFILE '../tables' CHARACTER SET utf8mb4 FIELDS ESCAPED BY '';\n",
    );
    await done;
    const lines = (await readFile(result, 'utf8')).split('\n').filter((line) => line !== '');
    return tablesIn(lines.map((line) => JSON.parse(line) as Record<string, unknown>));
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

const SYSTEM_FOLDERS = new Set(['mysql', 'performance_schema', 'sys']);

/**
 * Copies the definition files of every non-system database, because a folder's name is an encoded form of its
 * database's name.
 */
async function copyDefinitions(data: string, copy: string): Promise<void> {
  await mkdir(copy);
  for (const entry of await readdir(data, { withFileTypes: true })) {
    if (!entry.isDirectory() || SYSTEM_FOLDERS.has(entry.name)) continue;
    const from = join(data, entry.name);
    const to = join(copy, entry.name);
    await mkdir(to);
    const files = (await readdir(from)).filter((file) => /^[^#].*\.(?:frm|par)$/.test(file));
    for (const file of files) await copyFile(join(from, file), join(to, file));
  }
}
