/** Finds the other processes of a running HAProxy in /proc, and asks its former workers. */
import { RuntimeSocket } from '@holdfast/base/haproxy';
import { readProcFile } from '@holdfast/base/processes';
import { MASTER_SOCKET } from '../config/haproxy-config.ts';
import { infoField } from './runtime-replies.ts';

/**
 * Returns the pids of the master, and of the workers that a reload has replaced and that still have connections.
 * @param info the current worker's reply to `show info`
 */
export function workerFamily(info: string): { readonly master: number; readonly former: readonly number[] } {
  const worker = infoField(info, 'Pid');
  const master = Number(/^PPid:\s*(\d+)/m.exec(readProcFile(`/proc/${worker}/status`))?.[1]);
  // A worker whose master was killed has been adopted by a process whose other children are not HAProxy's.
  const isMaster = readProcFile(`/proc/${master}/comm`) === readProcFile(`/proc/${worker}/comm`);
  const workers = isMaster ? readProcFile(`/proc/${master}/task/${master}/children`).split(' ') : [];
  return { master, former: workers.filter((pid) => pid !== '' && pid !== worker).map(Number) };
}

/**
 * Sends commands to a worker through the master, since a former one has no socket of its own.
 * @throws RouterUnreachable
 */
export function askWorker(
  { master, pid }: { readonly master: number; readonly pid: number },
  commands: readonly string[],
  signal?: AbortSignal,
): Promise<string> {
  // This path is short enough for a socket, and follows a folder that is moved.
  const socket = new RuntimeSocket(`/proc/${master}/cwd/${MASTER_SOCKET}`);
  // The master keeps a connection open until it is told to quit.
  return socket.ask([...commands.map((one) => `@!${pid} ${one}`), 'quit'].join('; '), signal);
}
