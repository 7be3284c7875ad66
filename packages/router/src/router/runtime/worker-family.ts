/** Finds the other processes of a running HAProxy in /proc. */
import { readProcFile } from '@holdfast/base/processes';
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
