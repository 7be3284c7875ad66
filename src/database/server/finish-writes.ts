/**
 * Finishes what a server with a log of writes had half done when it ended by itself: only with that log is it known which writes
 * count. A server that is to go on without one would not even start.
 */
import { existsSync } from 'node:fs';
import { open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { startTool, type ToolPlace } from '../replication/tool.ts';
import { offlineServer } from './offline-server.ts';

/** How the log is named; see `replicationLines`. */
const LOG = 'binlog';
/** Where the first event of a log has its flags, and the one that says that nobody has closed it. */
const FLAGS_AT = 21;
const IN_USE = 1;

/** @param data of a server that does not run */
export async function finishWrites(data: string, place: ToolPlace, signal: AbortSignal): Promise<void> {
  if (!(await isHalfDone(data))) return;
  const ending = join(place.scratch, 'end.sql');
  await writeFile(ending, 'SHUTDOWN;\n');
  const args = [
    ...offlineServer(data, place),
    '--skip-slave-start',
    `--log-bin=${LOG}`,
    `--init-file=${ending}`,
  ];
  await startTool(args, place, signal).done;
}

async function isHalfDone(data: string): Promise<boolean> {
  const index = join(data, `${LOG}.index`);
  if (!existsSync(index)) return false;
  const last = (await readFile(index, 'utf8')).trim().split('\n').at(-1) ?? '';
  if (last === '' || !existsSync(join(data, last))) return false;
  const file = await open(join(data, last));
  try {
    const { bytesRead, buffer } = await file.read(Buffer.alloc(1), 0, 1, FLAGS_AT);
    // One that ends before that was just being begun.
    return bytesRead === 0 || ((buffer[0] ?? 0) & IN_USE) !== 0;
  } finally {
    await file.close();
  }
}
