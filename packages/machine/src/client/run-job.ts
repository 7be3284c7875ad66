/** Runs a job on this machine, and follows it to its end. */
import { OperationError, pollUntil } from '@holdfast/base';
import type { LogLine } from '@holdfast/client';
import type { JobResult } from '@holdfast/engine/status';
import { jobId } from '@holdfast/spec/jobs';
import { logFile } from '../platform/instances/machine-instances.ts';
import { JobFiles } from '../platform/jobs/job-files.ts';
import { settleRun } from '../platform/jobs/settle-run.ts';
import { ownRunningProcesses } from '../platform/processes/own-processes.ts';
import { sizeOf } from '../platform/processes/log-file.ts';
import type { StateFolder } from '../platform/state/state-folder.ts';
import { readOn } from './log-reader.ts';

/** The polling interval, in ms. */
const POLL_INTERVAL = 100;

export interface MachineJobRequest {
  readonly name: string;
  readonly state: StateFolder;
  /** Starts the run, and returns its id. */
  readonly start: () => Promise<string>;
  readonly onLine: (line: LogLine) => void;
  readonly signal: AbortSignal;
}

/** It reads the state folder, so that it keeps following while the controller is replaced. */
export async function runMachineJob({
  name,
  state,
  start,
  onLine,
  signal,
}: MachineJobRequest): Promise<JobResult | undefined> {
  const log = jobId(name);
  let position = { offset: await sizeOf(logFile(state.logs, log)), rest: '' };
  const id = await start();
  const attempt = async (): Promise<JobResult | undefined> => {
    const result = await resultOf(name, id, state);
    for (let before = -1; before !== position.offset;) {
      before = position.offset;
      position = await readOn(state.logs, log, position, onLine);
    }
    return result;
  };
  const result = await pollUntil(attempt, { interval: POLL_INTERVAL, signal });
  if (position.rest !== '') onLine({ id: log, text: position.rest });
  return result;
}

async function resultOf(name: string, id: string, state: StateFolder): Promise<JobResult | undefined> {
  const files = new JobFiles(state);
  const isRunning = (await ownRunningProcesses(state)).some(({ record }) => record.id === jobId(name));
  // The record is read last, because the next run overwrites the trace only after it has stored this result.
  const trace = await files.trace(name, id);
  const record = await files.read(name);
  if (record?.run?.id === id && isRunning) return undefined;
  const settled = record?.run?.id === id ? settleRun(record, { trace }) : record;
  const result = settled?.results.find((candidate) => candidate.id === id);
  if (result === undefined)
    throw new OperationError(`${name} could not start, or was removed; see: holdfast status`);
  return result;
}
