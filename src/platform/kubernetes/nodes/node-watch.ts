/** Probes the nodes that have pods of an App. Every controller does, so that a new leader knows at once. */
import { get, type ClientRequest } from 'node:http';
import { connect, type Socket } from 'node:net';
import { errorCode } from '../../../base/errors.ts';
import type { Log } from '../../../base/log.ts';
import { sleep } from '../../../base/sleep.ts';
import type { Pod } from '../observe/kinds.ts';
import { NodeSilence, probeTargets, ROUND_MS, type ProbeTarget } from './node-silence.ts';

/** An answer counts however late it is, up to this many ms. */
const PROBE_TIMEOUT = 3_000;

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

/** Only a dead or partitioned node causes these errors. Any other means that something has answered. */
const NO_ANSWER = new Set(['ABORT_ERR', 'ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH']);

export function probe({ host, port, request }: ProbeTarget, answered: () => void): void {
  const options = { host, port, signal: AbortSignal.timeout(PROBE_TIMEOUT) };
  let sent: Socket | ClientRequest;
  try {
    sent = request === undefined ? connect(options) : get({ ...options, ...request, agent: false });
  } catch {
    // Kubernetes accepts paths and headers that Node refuses to send. That says nothing against the node.
    return answered();
  }
  sent.once(request === undefined ? 'connect' : 'response', () => {
    answered();
    sent.destroy();
  });
  sent.on('error', (error: unknown) => NO_ANSWER.has(errorCode(error) ?? '') || answered());
}
