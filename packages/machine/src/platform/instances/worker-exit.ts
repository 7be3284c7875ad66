/**
 * Classifies the exit of a worker. Queue workers often exit with 0 after a number of jobs or some time, and expect to
 * be restarted. Pure.
 */
import type { ProcessRecord } from '../processes/process-record.ts';

/** The port in a worker's record. */
export const NO_PORT = 0;
/**
 * A worker that has run for this many ms has started. One that exits sooner, even with 0, must not be restarted in a
 * tight loop.
 */
export const WORKER_STARTED_AFTER = 1_000;
/** The exit description of a worker that is restarted immediately, without counting a failure. */
export const CLEAN_EXIT = 'exit code 0, to be restarted';

/** Describes how a process exited. It returns `exit` unchanged, except for a worker's exit code 0. */
export function describeExit(record: ProcessRecord, exit: string, exitedAt: number): string {
  if (record.service === undefined || record.port !== NO_PORT || exit !== 'exit code 0') return exit;
  return exitedAt - record.startedAt >= WORKER_STARTED_AFTER
    ? CLEAN_EXIT
    : 'exit code 0 within a second of its start; a worker has to stay in the foreground and wait for work';
}
