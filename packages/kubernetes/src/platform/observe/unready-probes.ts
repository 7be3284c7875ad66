/**
 * Repeats the readiness probes of one application's unready pods, to report why they fail, and the liveness probes of Holdfast's own unready containers. It runs in the background,
 * so that a hanging path cannot slow down the reconcile loop. No decision depends on the results.
 */
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { problemsIn } from '@holdfast/base/liveness';
import type { Pod } from './kinds.ts';
import { failingProbe, type ReadinessProbe } from './readiness-probe.ts';
import { suspectProbe, type LiveProbe } from './unresponsive-containers.ts';

/** The shortest interval between two requests to a pod, in ms. An unready pod may be overloaded. */
const INTERVAL = 10_000;

/**
 * Returns what is wrong with the response. The result is undefined if nothing is, or if a NetworkPolicy may be blocking
 * the controller.
 */
export type SendProbe = (probe: ReadinessProbe | LiveProbe) => Promise<string | undefined>;

export const sendProbe: SendProbe = (probe) =>
  'title' in probe ? sendLiveProbe(probe) : sendReadinessProbe(probe);

/** The kernel accepts a connection for a process that hangs. Without one, the fault is the node's or the network's. */
function sendLiveProbe({ host, port, path, timeout, title }: LiveProbe): Promise<string | undefined> {
  return new Promise((resolve) => {
    const signal = AbortSignal.timeout(timeout);
    let isConnected = false;
    const request = get({ host, port, path, agent: false, signal }, (response) =>
      resolve(
        text(response).then(
          (body) => problemsIn(body)[0],
          () => undefined,
        ),
      ),
    );
    request.on('socket', (socket) => socket.once('connect', () => (isConnected = true)));
    request.on('error', () =>
      resolve(isConnected && signal.aborted ? `${title} does not respond` : undefined),
    );
  });
}

function sendReadinessProbe({ timeout, ...target }: ReadinessProbe): Promise<string | undefined> {
  return new Promise((resolve) => {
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
}

interface Probed {
  /** When the next request is due. It is `Infinity` while one is in flight. */
  dueAt: number;
  problem?: string | undefined;
}

export class UnreadyProbes {
  readonly #send: SendProbe;
  readonly #clock: () => number;
  #probed = new Map<string, Probed>();
  /** Whether one of Holdfast's own containers is being probed. No watch event announces the result. */
  hasSuspects = false;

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
    this.hasSuspects = false;
    for (const pod of pods) {
      // A service whose sidecar hangs may fail its own probe too.
      const probe = suspectProbe(pod) ?? failingProbe(pod);
      if (probe === undefined) continue;
      this.hasSuspects ||= 'title' in probe;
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
