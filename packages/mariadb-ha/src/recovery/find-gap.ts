/**
 * Finds a transaction that a replica has lost although it has a later one. Parallel workers prepare their transactions out of order, and
 * crash recovery commits those that the binary log has, so an unsynced redo log can end between two of them.
 */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { relaxedFiles } from './relaxed-files.ts';
import { offlineServer } from '../programs/offline-server.ts';
import { startTool, type ToolEnvironment } from '../programs/tools.ts';

const RESULT = 'holdfast-gap';

/**
 * Records a gap as damage. `mysql.gtid_slave_pos` has a row for each of the latest transactions, but a normal start deletes all except
 * the last, so a server in bootstrap mode reads them.
 * @param memory the size of the buffer pool for the recovery, in bytes
 */
export async function recordGap(
  data: string,
  memory: number,
  environment: ToolEnvironment,
  signal: AbortSignal,
): Promise<void> {
  const files = relaxedFiles(data);
  const run = await files.read();
  if (run === undefined || run.hasSingleThread || run.damage !== undefined) return;
  const result = join(data, RESULT);
  await rm(result, { force: true });
  const args = [
    ...offlineServer(data, environment),
    '--bootstrap',
    '--log-bin=binlog',
    `--innodb-buffer-pool-size=${memory}`,
    '--skip-innodb-buffer-pool-load-at-startup',
    '--skip-innodb-buffer-pool-dump-at-shutdown',
  ];
  const { child, done } = startTool(args, environment, signal);
  child.stdin
    ?.on('error', () => undefined)
    .end(
      `SELECT MAX(seq_no) - MIN(seq_no) >= COUNT(*) FROM mysql.gtid_slave_pos WHERE domain_id = 0 AND seq_no >= ${run.sequence}
      INTO OUTFILE './${RESULT}';\n`,
    );
  await done;
  if ((await readFile(result, 'utf8')).trim() === '1')
    await files.write({ ...run, damage: 'a crash has lost a transaction, but kept a later one' });
  await rm(result);
}
