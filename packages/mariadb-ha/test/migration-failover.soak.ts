/**
 * Changes the primary at random moments of a migration that runs through the write address. The following runs must
 * finish by themselves, and every server must have each statement exactly once. HOLDFAST_MIGRATION_FAILOVERS sets the
 * count for each kind.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { runMigrations } from '@holdfast/migrator';
import { readMigrations } from '@holdfast/migrator/files';
import { mixedFiles, requireMixedOnce } from '@holdfast/migrator/testing/counting-set';
import { countOf, seeded } from '@holdfast/migrator/testing/counts';
import { endRun, endRuns, folderOf, remove } from '@holdfast/migrator/testing/kill-rig';
import { WriteAddress } from './clients/write-address.ts';
import { ReplicatedDatabase } from './replicated.ts';
import { until } from '@holdfast/testing/command';

const TIMES = countOf('MIGRATION_FAILOVERS', 10);
const MIGRATOR = 'holdfast-migrator';

for (const [topology, differences] of [
  ['replication', {}],
  ['galera', { isGalera: true }],
] as const)
  test(`with ${topology} every statement is applied once although the primary is killed or hands over (${TIMES} times each)`, async (t) => {
    const random = seeded();
    await using database = await ReplicatedDatabase.create(3, differences);
    for (const { id } of database.members) database.start(id);
    await using address = await WriteAddress.open(database, { from: '127.0.0.2' });
    await database.complete();
    const url = database.urlAt(Number(new URL(address.url).port), MIGRATOR);
    const folder = await folderOf(mixedFiles);
    const shadows = join(database.folder, 'shadows');
    t.after(() => remove([folder]));
    await mkdir(shadows);
    const site = {
      url,
      args: [folder, shadows, join(shadows, 'cache')],
      startServer: () => database.complete().then(() => succeeds(() => rowsAt(url, 'SELECT 1'))),
      cut: () => undefined,
    };
    for (const how of ['is killed', 'hands over'] as const)
      await endRuns({
        name: `the primary ${how}`,
        times: TIMES,
        begin: () => succeeds(() => rowsAt(url, 'CREATE OR REPLACE DATABASE app')),
        endRun: () =>
          endRun({ ...site, killServer: () => changePrimary(database, how) }, 'the server', {
            isCounted: (line) => !line.includes('"waiting"'),
            lines: 1 + Math.floor(random() * 12),
            laterMs: random() * 30,
          }),
        finish: async () => {
          await runMigrations({
            url,
            set: await readMigrations(folder),
            signal: t.signal,
            progress: () => undefined,
          });
          for (const { id } of database.members)
            await succeeds(() => requireMixedOnce((sql) => rowsAt(database.url(id, MIGRATOR), sql)));
        },
      });
  });

async function changePrimary(database: ReplicatedDatabase, how: 'is killed' | 'hands over'): Promise<void> {
  const { epoch, primary, standby } = await database.healthy();
  if (how === 'is killed') database.killServer(primary ?? '');
  else await database.want(standby?.id ?? '');
  await database.changed(epoch);
}

async function rowsAt(url: string, sql: string): Promise<unknown[][]> {
  await using connection = await createConnection(connectionOptions(url));
  const [rows] = await connection.query({ sql, rowsAsArray: true });
  return rows as unknown[][];
}

/** Retries, because the replicas and the proxy lag a little. */
async function succeeds(work: () => Promise<unknown>): Promise<void> {
  let problem: unknown;
  await until(
    () => String(problem),
    async () => {
      problem = await work().then(
        () => undefined,
        (error: unknown) => error,
      );
      return problem === undefined;
    },
  );
}
