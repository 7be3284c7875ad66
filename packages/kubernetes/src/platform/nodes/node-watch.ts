/** Probes the nodes that have pods of an App, and reads the Leases of those that do not answer. Every controller does, so that a new leader knows at once. */
import { Agent, get } from 'node:http';
import { connect } from 'node:net';
import { errorCode, sleep, type Log } from '@holdfast/base';
import { LIVE_PATH } from '@holdfast/base/liveness';
import { RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import type { CoordinationLease } from '@holdfast/kube/controllers';
import type { Pod } from '../observe/kinds.ts';
import { NodeSilence, probeTargets, ROUND_MS, type ProbeTarget } from './node-silence.ts';
import { NO_VERDICTS, NodeHeartbeats, type NodeVerdicts } from './node-verdicts.ts';

/** An answer counts however late it is, up to this many ms. */
const PROBE_TIMEOUT = 3_000;
const NODE_LEASES = 'kube-node-lease';
/** The time between two reads of a Lease, in ms. */
const LEASE_PAUSE = 1_000;

const VERDICT_TEXTS = {
  silent: 'is silent',
  dead: 'is silent, and no longer renews its Lease',
  blocked: 'is alive, but its probes are blocked',
} as const;

export interface NodeWatchContext {
  readonly client: Pick<KubeClient, 'get' | 'list' | 'mergePatch'>;
  /** Returns the pods of all Apps. */
  readonly pods: () => readonly Pod[];
  readonly log: Log;
}

export class NodeWatch {
  /** The node of this controller. */
  readonly own: string;
  readonly #silence: NodeSilence;
  readonly #heartbeats = new NodeHeartbeats();
  readonly #reading = new Set<string>();
  readonly #listeners = new Set<(verdicts: NodeVerdicts) => void>();
  #verdicts = NO_VERDICTS;

  constructor(own: string) {
    this.own = own;
    this.#silence = new NodeSilence(own);
  }

  get verdicts(): NodeVerdicts {
    return this.#verdicts;
  }

  get silent(): NodeVerdicts['silent'] {
    return this.#verdicts.silent;
  }

  /** Calls `listener` after each round. Returns a function that unsubscribes. */
  onRound(listener: (verdicts: NodeVerdicts) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Runs until the signal is aborted. */
  async run({ client, pods, log }: NodeWatchContext, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      for (const target of this.#silence.nextRound(probeTargets(pods())))
        probe(target, () => this.#silence.answered(target));
      const before = textsOf(this.#verdicts);
      const suspected = this.#silence.suspected();
      this.#heartbeats.keepOnly(suspected);
      this.#verdicts = this.#heartbeats.verdicts(this.#silence.silent());
      for (const node of suspected.difference(this.#reading).difference(this.#verdicts.blocked))
        void this.#readLease(client, node, signal);
      const now = textsOf(this.#verdicts);
      for (const node of new Set(before.keys()).union(now))
        if (now.get(node) !== before.get(node))
          log(`node ${node} ${now.get(node) ?? 'no longer counts as silent'}`, 'warn');
      for (const listener of this.#listeners) listener(this.#verdicts);
      await sleep(ROUND_MS, signal);
    }
  }

  /** A read that fails proves nothing, and so deletes nothing. */
  async #readLease(client: NodeWatchContext['client'], name: string, signal: AbortSignal): Promise<void> {
    const wasSilent = this.silent.has(name);
    const limit = AbortSignal.any([signal, AbortSignal.timeout(PROBE_TIMEOUT)]);
    this.#reading.add(name);
    const lease = await client
      .get<CoordinationLease>(RESOURCE_TYPES.Lease, { namespace: NODE_LEASES, name }, limit)
      .catch(() => undefined);
    if (lease !== undefined) this.#heartbeats.note(name, lease, { wasSilent, now: performance.now() });
    await sleep(LEASE_PAUSE, signal);
    this.#reading.delete(name);
  }
}

function textsOf(verdicts: NodeVerdicts): Map<string, string> {
  const kinds = ['silent', 'dead', 'blocked'] as const;
  return new Map(
    kinds.flatMap((kind) => [...verdicts[kind].keys()].map((node) => [node, VERDICT_TEXTS[kind]] as const)),
  );
}

/** Only a dead or partitioned node causes these errors. Any other means that something has answered. */
const NO_ANSWER = new Set(['ABORT_ERR', 'ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH']);

/** A connection that has not answered is still in use, so the next round opens a new one. */
const keptConnections = new Agent({ keepAlive: true, maxFreeSockets: 1, timeout: PROBE_TIMEOUT });

function probe({ host, port, isOwn }: ProbeTarget, answered: () => void): void {
  const options = { host, port, signal: AbortSignal.timeout(PROBE_TIMEOUT) };
  const sent = isOwn
    ? get({ ...options, path: LIVE_PATH, agent: keptConnections }, (response) => {
        answered();
        response.on('error', () => undefined).resume();
      })
    : connect(options, () => {
        answered();
        sent.destroy();
      });
  sent.on('error', (error: unknown) => NO_ANSWER.has(errorCode(error) ?? '') || answered());
}
