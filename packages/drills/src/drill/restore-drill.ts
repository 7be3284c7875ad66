/**
 * Proves that the backups work: writes rows to a table of its own, drops it, and restores the moment in between on a scratch
 * server. It needs no virtual users, because the live data is never touched.
 */
import { DRILL_TABLE } from '@holdfast/backup';
import { counted, timeText } from '@holdfast/base/text';
import { connect, type Target } from '@holdfast/client';
import type { ShowProgress } from '@holdfast/client/backup';
import { DRILL_SCHEMA } from '@holdfast/mariadb/accounts';
import { connect as connectDatabase, disconnect } from '@holdfast/migrator';

export const RESTORE_DRILL = {
  name: 'restore',
  does: 'drops a table of its own, and restores a time before that on a scratch server; `all` leaves it out',
  noticed: 'nothing; the restore uses CPU, and disk space for a copy of the database',
} as const;

export interface RestoreDrillReport {
  readonly name: string;
  readonly passed: boolean;
  readonly writes: number;
  readonly time: number;
  readonly lost: readonly string[];
  readonly wrong: readonly string[];
  readonly restoreMs: number;
}

/** This many rows are written before the time that is restored, and as many after it. */
const ROWS = 50;

export async function runRestoreDrill(target: Target, progress: ShowProgress): Promise<RestoreDrillReport> {
  const client = await connect(target);
  const backup = await client.backup();
  await using access = await (await client.database()).access();
  const database = await connectDatabase(access.url, target.interrupted);
  await using _ = { [Symbol.asyncDispose]: () => disconnect(database) };
  const { connection } = database;
  const write = async (first: number): Promise<void> => {
    for (let id = first; id < first + ROWS; id += 1)
      await connection.query(`INSERT INTO ${DRILL_TABLE} VALUES (${id})`);
  };
  let time: number;
  try {
    await connection.query(`CREATE DATABASE IF NOT EXISTS ${DRILL_SCHEMA}`);
    await connection.query(`CREATE OR REPLACE TABLE ${DRILL_TABLE} (id INT PRIMARY KEY) ENGINE = InnoDB`);
    await write(1);
    // A commit gets the time at which the backup process sees it, so the second call returns a time after all of them.
    await backup.run('flush', {});
    time = await backup.run('flush', {});
    await write(ROWS + 1);
  } finally {
    await connection.query(`DROP DATABASE IF EXISTS ${DRILL_SCHEMA}`);
  }
  const began = performance.now();
  const plan = await backup.run('plan', { target: { kind: 'time', time } }, progress);
  const ids = await backup.run('drillRows', { plan }, progress);
  return {
    name: RESTORE_DRILL.name,
    writes: 2 * ROWS,
    time,
    restoreMs: Math.round(performance.now() - began),
    ...judgeRestore(ids, ROWS, time),
  };
}

/** The restored table must have exactly the first `count` rows. Pure. */
export function judgeRestore(
  ids: readonly number[],
  count: number,
  time: number,
): Pick<RestoreDrillReport, 'passed' | 'lost' | 'wrong'> {
  const later = ids.filter((id) => id > count).length;
  const missing = count - (ids.length - later);
  return {
    passed: missing === 0 && later === 0,
    lost: missing === 0 ? [] : [`${counted(missing, 'row')} from before ${timeText(time)}`],
    wrong:
      later === 0 ? [] : [`the restored table has ${counted(later, 'row')} from after ${timeText(time)}`],
  };
}
