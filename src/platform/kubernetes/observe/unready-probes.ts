/**
 * Repeats the readiness probes of one application's unready pods, to report why they fail. It runs in the background,
 * so that a hanging path cannot slow down the reconcile loop. No decision depends on the results.
 */
import { get } from 'node:http';
import type { Pod } from './kinds.ts';
import { failingProbe, type ReadinessProbe } from './readiness-probe.ts';

/** The shortest interval between two requests to a pod, in ms. An unready pod may be overloaded. */
const INTERVAL = 10_000;

/**
 * Returns what is wrong with the response. The result is undefined if nothing is, or if a NetworkPolicy may be blocking
 * the controller.
 */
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
  /** When the next request is due. It is `Infinity` while one is in flight. */
  dueAt: number;
  problem?: string | undefined;
}

export class UnreadyProbes {
  readonly #send: SendProbe;
  readonly #clock: () => number;
  #probed = new Map<string, Probed>();

  /** @param clock returns the time in ms on a monotonic clock */
  constructor(send: SendProbe, clock: () => number) {
    this.#send = send;
    this.#clock = clock;
  }

  /**
   * Returns the latest result for each pod. It also sends the requests that are due, and forgets pods that are no
   * longer unready.
   */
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
    // Node.js rejects some paths and headers that the kubelet sends.
    probed.problem = await this.#send(probe).catch(() => undefined);
    probed.dueAt = this.#clock() + INTERVAL;
  }
}
