/** Turns a run whose process is gone into a result. Pure. */
import type { JobResult } from '@holdfast/engine/status';
import type { JobRecord, RunTrace } from './job-files.ts';

/** A few results are kept, so that `job run` finds its own even if another run follows at once. */
const RESULTS_KEPT = 5;

export interface RunEnd {
  readonly trace: RunTrace | undefined;
  /** How and when the process ended, if this controller started it. */
  readonly exit?: { readonly text: string; readonly at: number } | undefined;
}

/** If a controller was killed between recording a run and starting it, its ticks are still due. */
export function settleRun({ run, ...record }: JobRecord, { trace, exit }: RunEnd): JobRecord {
  if (run === undefined || (trace ?? exit) === undefined) return record;
  const { id, startedAt, until, stopReason } = run;
  const result: JobResult = {
    id,
    manual: until === undefined,
    startedAt,
    endedAt: Math.max(startedAt, ...[trace, exit].map((end) => end?.at ?? 0)),
    succeeded: stopReason === undefined && trace?.code === 0,
    outcome: stopReason ?? outcomeOf({ trace, exit }),
  };
  return {
    handledUntil: until ?? record.handledUntil,
    results: [result, ...record.results].slice(0, RESULTS_KEPT),
  };
}

function outcomeOf({ trace, exit }: RunEnd): string {
  if (trace?.code !== undefined) return `exit code ${trace.code}`;
  return exit?.text ?? 'it was killed, or the machine stopped';
}
