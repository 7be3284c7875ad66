/** The metrics of one ledger process. Logs are not labels, because their names may identify users. */
import type { Histogram, Registry } from 'prom-client';
import { defineMetrics, exposition } from '@holdfast/base/metrics';
import type { HeadChange } from '../sequencer/number-entries.ts';
import type { SequencerState } from '../sequencer/sequencer.ts';

const samples = defineMetrics({
  holdfast_ledger_leading: 'Whether this process is the sequencer.',
  holdfast_ledger_halted: 'Whether it has halted, because a log differs from its checkpoint.',
  holdfast_ledger_queue_entries: 'Entries that were submitted over HTTP and wait for a batch.',
  holdfast_ledger_entries_total: 'Entries that this process has numbered.',
});

interface Histograms {
  readonly registry: Registry;
  readonly latency: Histogram;
  readonly batch: Histogram;
}

export class LedgerMetrics {
  #entries = 0;
  /** The histograms start at the first scrape, so that a ledger that nobody scrapes does not pay for them. */
  #loading: Promise<Histograms> | undefined;
  #histograms: Histograms | undefined;

  /** @param ms how long a request waited for its entries to be numbered */
  noteAppend(ms: number): void {
    this.#histograms?.latency.observe(ms / 1_000);
  }

  noteCommit(heads: readonly HeadChange[]): void {
    const entries = heads.reduce((sum, { before, after }) => sum + after.tree.size - before.tree.size, 0);
    this.#entries += entries;
    if (entries > 0) this.#histograms?.batch.observe(entries);
  }

  async text({ state }: SequencerState, queued: number): Promise<string> {
    this.#loading ??= makeHistograms();
    this.#histograms = await this.#loading;
    const own = samples({
      holdfast_ledger_leading: state === 'leading',
      holdfast_ledger_halted: state === 'halted',
      holdfast_ledger_queue_entries: queued,
      holdfast_ledger_entries_total: this.#entries,
    });
    return `${await exposition(own)}${await this.#histograms.registry.metrics()}`;
  }
}

async function makeHistograms(): Promise<Histograms> {
  const { default: client } = await import('prom-client');
  const registry = new client.Registry();
  return {
    registry,
    latency: new client.Histogram({
      name: 'holdfast_ledger_append_duration_seconds',
      help: 'How long an append request waited for its entries to be numbered.',
      buckets: [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10],
      registers: [registry],
    }),
    batch: new client.Histogram({
      name: 'holdfast_ledger_batch_entries',
      help: 'The number of entries in one commit.',
      buckets: [1, 2, 5, 10, 25, 50, 100, 250, 500, 1_000, 1_500],
      registers: [registry],
    }),
  };
}
