/**
 * Runs crash recovery with the binary log enabled, before a server continues without one. Only that log shows which
 * prepared transactions committed, and without it the server would not even start.
 */
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readRange } from '../../base/files.ts';
import { startTool, type ToolEnvironment } from './tools.ts';
import { offlineServer } from './offline-server.ts';
import type { ReplicationOptions } from './server-config.ts';

/** The base name of the binary log. See `replicationLines`. */
const LOG = 'binlog';
/** The offset of the flags in a binary log's first event, and the flag that marks a log that was not closed. */
const FLAGS_AT = 21;
const IN_USE = 1;

/**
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

export async function wasNotClosed(data: string): Promise<boolean> {
  const index = join(data, `${LOG}.index`);
  if (!existsSync(index)) return false;
  const last = (await readFile(index, 'utf8')).trim().split('\n').at(-1) ?? '';
  if (last === '' || !existsSync(join(data, last))) return false;
  const [flags] = await readRange(join(data, last), FLAGS_AT, 1);
  // A shorter file was just being created when the server crashed.
  return flags === undefined || (flags & IN_USE) !== 0;
}
