/** Counts one application's reconciles, for the metrics of both controllers. */
import { defineMetrics, type Sample } from '@holdfast/base/metrics';

const samples = defineMetrics({
  holdfast_reconciles_total: 'Reconciles since this controller took over.',
  holdfast_reconcile_errors_total: 'Reconciles and steps that failed.',
  holdfast_reconcile_seconds_total: 'The time spent in reconciles.',
});

export class ReconcileCounts {
  #count = 0;
  #errors = 0;
  #seconds = 0;

  /** @param ms how long the reconcile took, whether or not it failed */
  add(ms: number): void {
    this.#count += 1;
    this.#seconds += ms / 1_000;
  }

  addError(): void {
    this.#errors += 1;
  }

  samples(): Sample[] {
    return samples({
      holdfast_reconciles_total: this.#count,
      holdfast_reconcile_errors_total: this.#errors,
      holdfast_reconcile_seconds_total: this.#seconds,
    });
  }
}
