/**
 * Repeats the readiness probes of one application's unready pods, to say why they fail. It works in the background, because a path
 * that hangs must not slow the reconcile loop down. Nothing is decided by the results.
 */
import { get } from 'node:http';
import type { Pod } from './observe/kinds.ts';
import { failingProbe, type ReadinessProbe } from './observe/readiness-probe.ts';

/** A pod that is unready may be overloaded, so it gets at most one request in this time; ms. */
const INTERVAL = 10_000;

/** What is wrong with the response. Undefined when nothing is, or when a NetworkPolicy may keep the controller from knowing. */
export type SendProbe = (probe: ReadinessProbe) => Promise<string | undefined>;

export const sendProbe: SendProbe = ({ timeout, ...target }) =>
  new Promise((resolve) => {
    const { path, port } = target;
    const signal = AbortSignal.timeout(timeout);
    let isConnected = false;
    const request = get({ ...target, agent: false, signal }, (response) => {
      const { statusCode = 0 } = response;
      response.destroy();
      resolve(statusCode < 400 ? undefined : `${path} answers ${statusCode}`);
    });
    request.on('socket', (socket) => socket.once('connect', () => (isConnected = true)));
    request.on('error', ({ code, message }: NodeJS.ErrnoException) => {
      if (!isConnected)
        resolve(code === 'ECONNREFUSED' ? `${path}: port ${port} refuses connections` : undefined);
      else
        resolve(
          signal.aborted ? `${path} does not answer within ${timeout / 1000} s` : `${path}: ${message}`,
        );
    });
  });

interface Probed {
  /** When the next request is due; never while one is under way. */
  dueAt: number;
  problem?: string | undefined;
}

export class UnreadyProbes {
  readonly #send: SendProbe;
  readonly #clock: () => number;
  #probed = new Map<string, Probed>();

  /** @param clock monotonic; ms */
  constructor(send: SendProbe, clock: () => number) {
    this.#send = send;
    this.#clock = clock;
  }

  /** The latest results by pod. It sends the requests that are due, and forgets pods that are not unready any more. */
  of(pods: readonly Pod[]): ReadonlyMap<string, string> {
    const before = this.#probed;
    const problems = new Map<string, string>();
    this.#probed = new Map();
    for (const pod of pods) {
      const probe = failingProbe(pod);
      if (probe === undefined) continue;
      const probed = before.get(pod.metadata.name) ?? { dueAt: -Infinity };
      this.#probed.set(pod.metadata.name, probed);
      if (probed.problem !== undefined) problems.set(pod.metadata.name, probed.problem);
      if (this.#clock() >= probed.dueAt) void this.#repeat(probe, probed);
    }
    return problems;
  }

  async #repeat(probe: ReadinessProbe, probed: Probed): Promise<void> {
    probed.dueAt = Infinity;
    // Node refuses some paths and headers that the kubelet sends.
    probed.problem = await this.#send(probe).catch(() => undefined);
    probed.dueAt = this.#clock() + INTERVAL;
  }
}
