/**
 * Compares the drill's schema with a restore, as `backup verify` compares the application's. It records no result, so a
 * difference that the drill has made raises no alarm and starts no base backup.
 */
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { portableDefinition, type DigestLine } from '@holdfast/mariadb-ha/backup';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import {
  checksumOf,
  COMPARING_SESSION,
  describeTable,
  listTables,
  objectDefinitions,
  rangesOf,
  type Queryable,
} from '@holdfast/mariadb/compare';
import { History } from '../archive/history.ts';
import { holdArchive } from '../archive/retention.ts';
import { SECRET_CHANGE } from '../drill-table.ts';
import { openArchive } from '../installation.ts';
import type { RestorePlan } from '../restore/plan-restore.ts';
import { openScratch, restoreAside, type RestoredServer } from '../restore/restore-aside.ts';
import type { Work } from '../restore/work.ts';
import { compareRestore } from './compare-restore.ts';

/** What the comparison finds for the schema as it is, and with one row changed. */
export type DrillComparison = Readonly<Record<'unchanged' | 'changed', readonly string[]>>;

const RANGE_ROWS = 100;
const QUERY_TIMEOUT_MS = 30_000;

export async function compareDrill(
  { plan }: { readonly plan: RestorePlan },
  work: Work,
): Promise<DrillComparison> {
  const { installation } = work;
  const [unchanged, changed] = await liveDigests(await installation.migratorUrl());
  const history = await History.read(await openArchive(installation));
  await using _ = await holdArchive(history.archive);
  await using scratch = await openScratch(work);
  const use = async ({ session }: RestoredServer): Promise<DrillComparison> => {
    const found = async (lines: readonly DigestLine[]): Promise<string[]> =>
      (await compareRestore(session, lines, work, DRILL_SCHEMA)).findings.map(
        ({ object, detail }) => `${object} ${detail}`,
      );
    return { unchanged: await found(unchanged), changed: await found(changed) };
  };
  return await restoreAside(
    history.archive,
    { routes: await history.routes(plan.point), scratch, use },
    work,
  );
}

/** The change is never committed, so neither the archive nor another server gets it. */
async function liveDigests(url: string): Promise<[unchanged: DigestLine[], changed: DigestLine[]]> {
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  const session: Queryable = {
    rows: async (sql) => (await connection.query<RowDataPacket[]>({ sql, timeout: QUERY_TIMEOUT_MS }))[0],
  };
  try {
    await session.rows(COMPARING_SESSION);
    const unchanged = await digestOf(session);
    await session.rows('START TRANSACTION');
    await session.rows(SECRET_CHANGE);
    const changed = await digestOf(session);
    await session.rows('ROLLBACK');
    return [unchanged, changed];
  } finally {
    connection.destroy();
  }
}

async function digestOf(session: Queryable): Promise<DigestLine[]> {
  const tables = await listTables(session, DRILL_SCHEMA);
  const objects = [...(await objectDefinitions(session, DRILL_SCHEMA))];
  const lines: DigestLine[] = [{ kind: 'start', sequence: 0, tables, omitted: [], objects }];
  for (const listed of tables) {
    lines.push({ kind: 'table', table: listed, definition: await portableDefinition(session, listed) });
    const table = await describeTable(session, listed);
    for await (const range of rangesOf(session, table, () => RANGE_ROWS))
      lines.push({ kind: 'range', range, ...(await checksumOf(session, table, range)) });
  }
  return lines;
}
