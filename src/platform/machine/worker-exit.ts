/** Queue workers exit with 0 after so many jobs or so much time, and expect to be restarted. Pure. */
import type { ProcessRecord } from './process-record.ts';

/** The port in the record of a worker. */
export const NO_PORT = 0;
/** A worker that runs this long has started. One that exits sooner, even with 0, must not be restarted in a tight loop; ms. */
export const WORKER_STARTED_AFTER = 1_000;
/** The exit of a worker that is restarted at once and does not count as a failure. */
export const CLEAN_EXIT = 'exit code 0, to be restarted';

/** How a process ended. Only a worker's exit code 0 is told differently from `exit`. */
export function describeExit(record: ProcessRecord, exit: string, exitedAt: number): string {
  if (record.service === undefined || record.port !== NO_PORT || exit !== 'exit code 0') return exit;
  return exitedAt - record.startedAt >= WORKER_STARTED_AFTER
    ? CLEAN_EXIT
    : 'exit code 0 within a second of its start; a worker has to stay in the foreground and wait for work';
}
