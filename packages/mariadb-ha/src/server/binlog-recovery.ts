/**
 * Decides prepared transactions before a server continues without the binary log. Only that log shows which of them
 * committed, and without it the server would not even start.
 */
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readRange } from '@holdfast/base/files';
import type { ReplicationOptions } from './server-config.ts';
import { offlineServer } from '../programs/offline-server.ts';
import { startTool, ToolFailure, type ToolEnvironment } from '../programs/tools.ts';

/** The base name of the binary log. See `replicationLines`. */
const LOG = 'binlog';
/** The offset of the flags in a binary log's first event, and the flag that marks a log that was not closed. */
const FLAGS_AT = 21;
const IN_USE = 1;

/**
 * Runs crash recovery with the binary log enabled.
 * @param data the data directory of a server that is not running
 * @param member set for a replication member, whose recovery must do what its own start would
 */
export async function recoverWithBinlog(
  data: string,
  environment: ToolEnvironment,
  signal: AbortSignal,
  member?: Pick<ReplicationOptions, 'serverId' | 'as'>,
): Promise<void> {
  if (!(await wasNotClosed(data))) return;
  const ending = join(environment.scratch, 'end.sql');
  await writeFile(ending, 'SHUTDOWN;\n');
  const args = [
    ...offlineServer(data, environment),
    '--skip-slave-start',
    `--log-bin=${LOG}`,
    `--init-file=${ending}`,
    ...(member === undefined ? [] : [`--server-id=${member.serverId}`]),
    ...(member?.as === 'replica' ? ['--init-rpl-role=SLAVE', '--rpl-semi-sync-slave-enabled'] : []),
  ];
  await startTool(args, environment, signal).done;
}

/**
 * A replica's worker releases the backup lock while it waits for its turn to commit, so a clone may have prepared
 * transactions (MDEV-36025). They come after the clone's position, and replication applies them again. The application's
 * own XA transactions stay prepared.
 */
export async function rollBackPrepared(
  clone: string,
  environment: ToolEnvironment,
  signal: AbortSignal,
): Promise<void> {
  const logs = await mkdtemp(join(environment.scratch, 'rollback-'));
  const args = [
    ...offlineServer(clone, environment),
    `--log-bin=${join(logs, LOG)}`,
    '--tc-heuristic-recover=ROLLBACK',
    '--skip-innodb-buffer-pool-load-at-startup',
    '--skip-innodb-buffer-pool-dump-at-shutdown',
  ];
  try {
    await startTool(args, environment, signal).done;
  } catch (error) {
    // In this mode the server exits with 1 even if it succeeds. The real start diagnoses a clone that cannot be opened.
    if (!(error instanceof ToolFailure)) throw error;
  } finally {
    await rm(logs, { recursive: true, force: true });
  }
}

export async function wasNotClosed(data: string): Promise<boolean> {
  const index = join(data, `${LOG}.index`);
  if (!existsSync(index)) return false;
  const last = (await readFile(index, 'utf8')).trim().split('\n').at(-1) ?? '';
  if (last === '' || !existsSync(join(data, last))) return false;
  const [flags] = await readRange(join(data, last), FLAGS_AT, 1);
  // A shorter file was just being created when the server crashed.
  return flags === undefined || (flags & IN_USE) !== 0;
}
