/** Watches a worker, which cannot be probed. It is ready once it has kept running for a moment. */
import type { HealthReport } from './health-watch.ts';
import type { ProcessRecord } from '../processes/process-record.ts';
import { CLEAN_EXIT, WORKER_STARTED_AFTER } from './worker-exit.ts';

export class WorkerWatch {
  readonly #timer: NodeJS.Timeout;
  #report: HealthReport;

  constructor({ startedAt, lastExit }: ProcessRecord, onChange: () => void) {
    this.#report = { hung: false, since: startedAt };
    // Without this, an application whose workers exit every few seconds would hardly ever be ready.
    const wait = lastExit === CLEAN_EXIT ? 0 : WORKER_STARTED_AFTER;
    const left = Math.max(0, Math.min(wait, startedAt + wait - Date.now()));
    this.#timer = setTimeout(() => {
      this.#report = { ready: true, hung: false, since: Date.now() };
      onChange();
    }, left).unref();
  }

  get report(): HealthReport {
    return this.#report;
  }

  /** A worker has no probe settings. */
  askBy(): void {}

  stop(): void {
    clearTimeout(this.#timer);
  }
}
