/** Probes the nodes that have pods of an App. Every controller does, so that a new leader knows at once. */
import { connect } from 'node:net';
import { errorCode } from '../../../base/errors.ts';
import type { Log } from '../../../base/log.ts';
import { sleep } from '../../../base/sleep.ts';
import type { Pod } from '../observe/kinds.ts';
import { NodeSilence, probeTargets, ROUND_MS, type ProbeTarget } from './node-silence.ts';

/** An answer counts however late it is, up to this many ms. */
const PROBE_TIMEOUT = 2_000;

export class NodeWatch {
  /** The node of this controller. */
  readonly own: string;
  readonly #silence: NodeSilence;
  readonly #listeners = new Set<() => void>();
  #silent: ReadonlyMap<string, number> = new Map();

  constructor(own: string) {
    this.own = own;
    this.#silence = new NodeSilence(own);
  }

  /** For how many ms each silent node has not answered. */
  get silent(): ReadonlyMap<string, number> {
    return this.#silent;
  }

  /** Calls `listener` whenever a node falls silent or is no longer. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Runs until the signal is aborted. */
  async run(pods: () => readonly Pod[], log: Log, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      for (const target of this.#silence.nextRound(probeTargets(pods())))
        probe(target, () => this.#silence.answered(target));
      const before = this.#silent;
      this.#silent = this.#silence.silent();
      const changed = new Set(before.keys()).symmetricDifference(this.#silent);
      for (const node of changed)
        log(`node ${node} ${before.has(node) ? 'no longer counts as silent' : 'is silent'}`, 'warn');
      if (changed.size > 0) for (const listener of this.#listeners) listener();
      await sleep(ROUND_MS, signal);
    }
  }
}

/** The kernel answers for a process that is slow, frozen or gone, so only a dead or partitioned node stays silent. */
function probe({ host, port }: ProbeTarget, answered: () => void): void {
  const socket = connect({ host, port, timeout: PROBE_TIMEOUT }).unref();
  socket.once('connect', () => {
    answered();
    socket.destroy();
  });
  socket.once('timeout', () => socket.destroy());
  socket.on('error', (error) => errorCode(error) === 'ECONNREFUSED' && answered());
}
