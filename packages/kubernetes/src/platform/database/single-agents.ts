/**
 * Polls the agents of single-server databases, which have no access to the API server. It runs in the background, so
 * that an unreachable agent cannot slow down the reconcile loop.
 */
import { isDeepStrictEqual } from 'node:util';
import { sleep } from '@holdfast/base';
import { inUrl } from '@holdfast/base/network';
import { agentStateSchema, shouldGrow, volumeWarnings, type AgentState } from '@holdfast/mariadb-ha/status';
import { PORTS } from '../objects/names.ts';
import { isConditionTrue, type Pod } from '../observe/kinds.ts';
import { fetchPodState } from '../pod-state.ts';
import { VolumeWatch, type FillingVolume } from './volume-watch.ts';

/** Every new stamp causes a write to the API server, so a healthy server is polled rarely. */
const READY_INTERVAL_MS = 60_000;
const UNREADY_INTERVAL_MS = 2_000;
const ANSWER_TIMEOUT_MS = 2_000;

export type AgentReport = Pick<AgentState, 'stamp' | 'mismatch' | 'problem' | 'eventHold'> & {
  readonly filling?: FillingVolume | undefined;
};

/** Returns undefined when the agent at this address does not respond. */
export type FetchAgentReport = (address: string) => Promise<AgentReport | undefined>;

export const fetchAgentReport: FetchAgentReport = async (address) => {
  const url = `http://${inUrl(address)}:${PORTS.state}/state`;
  const state = await fetchPodState(url, agentStateSchema, { timeoutMs: ANSWER_TIMEOUT_MS });
  const volume = state?.volume;
  const ofVolume =
    volume && shouldGrow(volume) ? { size: volume.size, warnings: volumeWarnings(volume) } : undefined;
  if (state === undefined) return undefined;
  const { stamp, mismatch, problem, eventHold, databaseWarnings } = state;
  const filling = databaseWarnings === undefined ? ofVolume : { ...ofVolume, databaseWarnings };
  return { stamp, mismatch, problem, eventHold, filling };
};

interface Polled {
  readonly uid: string | undefined;
  /** Polling restarts when this changes. */
  readonly phase: string;
  readonly end: AbortController;
  report: AgentReport | undefined;
}

export interface SingleAgentsDependencies {
  readonly ask: FetchAgentReport;
  /** Requests a reconciliation of an application whose agent has reported a change. */
  readonly wake: (app: string) => void;
  readonly signal: AbortSignal;
}

export class SingleAgents {
  /** These are polled with any topology. */
  readonly volumes: VolumeWatch;
  /** Asks an agent now, for what must not be a minute old. */
  readonly ask: FetchAgentReport;
  readonly #deps: SingleAgentsDependencies;
  readonly #polled = new Map<string, Polled>();

  constructor(deps: SingleAgentsDependencies) {
    this.#deps = deps;
    this.ask = deps.ask;
    this.volumes = new VolumeWatch(deps);
  }

  /** Returns the pod's latest report and keeps polling it. Without a pod, polling stops. */
  of(app: string, pod: Pod | undefined): AgentReport | undefined {
    if (pod?.status?.podIP !== undefined) return this.#follow(app, pod, pod.status.podIP);
    this.#stop(app);
    return undefined;
  }

  #follow(app: string, pod: Pod, address: string): AgentReport | undefined {
    const { uid, deletionTimestamp } = pod.metadata;
    const isReady = isConditionTrue(pod, 'Ready') && deletionTimestamp === undefined;
    const phase = `${uid} ${address} ${isReady}`;
    const before = this.#polled.get(app);
    if (before?.phase === phase) return before.report;
    this.#stop(app);
    const report = before?.uid === uid ? before?.report : undefined;
    const polled = { uid, phase, end: new AbortController(), report };
    this.#polled.set(app, polled);
    void this.#poll(app, polled, { address, interval: isReady ? READY_INTERVAL_MS : UNREADY_INTERVAL_MS });
    return report;
  }

  forget(app: string): void {
    this.#stop(app);
    this.volumes.of(app, []);
  }

  #stop(app: string): void {
    this.#polled.get(app)?.end.abort();
    this.#polled.delete(app);
  }

  async #poll(app: string, polled: Polled, how: { address: string; interval: number }): Promise<void> {
    const { ask, wake } = this.#deps;
    const signal = AbortSignal.any([this.#deps.signal, polled.end.signal]);
    while (!signal.aborted) {
      const report = await ask(how.address);
      if (!signal.aborted && report !== undefined && !isDeepStrictEqual(report, polled.report)) {
        polled.report = report;
        wake(app);
      }
      await sleep(how.interval, signal, { ref: false });
    }
  }
}
