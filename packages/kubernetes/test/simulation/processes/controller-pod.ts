/** A simulated pod that runs the real operator, with its watches, lease and queue. It is restarted when it exits. */
import type { KubeClient } from '@holdfast/kube';
import { runOperator, type OperatorDependencies } from '../../../src/daemon/operator/run-operator.ts';
import type { Random } from '@holdfast/testing/random';
import { verbsOf, type Carrier } from '../simulated-client.ts';
import { IMAGES } from '../simulated-controller.ts';
import type { Simulation } from '../simulation.ts';
import { SimulatedProcess, type VirtualTime } from '@holdfast/testing/virtual-time';
import { NetworkLink } from './network-link.ts';
import type { SimulatedWatches } from './simulated-watches.ts';

/** The longest delay before a restart, in ms. */
const RESTART = 10_000;
/** The termination grace period, in ms. */
const GRACE = 30_000;
/** The largest random uptime of a node, in ms. */
const UPTIME = 1e9;

export interface PodSurroundings {
  readonly time: VirtualTime;
  readonly random: Random;
  readonly cluster: Simulation;
  readonly watches: SimulatedWatches;
  /** Receives each log line. */
  readonly say: (identity: string, about: string, text: string) => void;
}

export class ControllerPod {
  readonly link: NetworkLink;
  readonly #around: PodSurroundings;
  readonly #name: string;
  /** How often the pod was replaced by one with another name. */
  #replaced = 0;
  #process = new SimulatedProcess();
  #reported = new AbortController();

  constructor(name: string, around: PodSurroundings) {
    this.#name = name;
    this.#around = around;
    this.link = new NetworkLink(around.time, around.random);
    this.#startSoon();
  }

  get identity(): string {
    return `${this.#name}-${this.#replaced}`;
  }

  /** SIGKILL. The next process has the same name. */
  kill(process = this.#process): void {
    if (!process.isAlive) return;
    process.isAlive = false;
    this.#startSoon();
  }

  /** SIGTERM. The next process is in another pod. */
  evict(): void {
    const { time } = this.#around;
    const process = this.#process;
    const reported = this.#reported;
    time.after(0, () => reported.abort(new Error('asked to end')), process);
    time.after(GRACE, () => this.kill(process), time.world);
  }

  freeze(isFrozen: boolean): void {
    this.#around.time.freeze(this.#process, isFrozen);
  }

  /** Offsets its wall clock by this many ms. */
  setClock(skew: number): void {
    this.#process.skew = skew;
  }

  #startSoon(): void {
    const { time, random } = this.#around;
    this.#process.isAlive = false;
    time.after(random.next() * RESTART, () => this.#start(), time.world);
  }

  #start(): void {
    const { time, random } = this.#around;
    this.#replaced += Number(this.#reported.signal.aborted);
    const process = new SimulatedProcess();
    const reported = new AbortController();
    process.uptime = random.next() * UPTIME;
    this.#process = process;
    this.#reported = reported;
    time
      .as(process, () => runOperator(this.#parts(process), reported.signal))
      .catch((cause: unknown) => {
        if (cause !== reported.signal.reason)
          time.fault = new Error(`${this.identity} has crashed`, { cause });
      })
      .finally(() => this.kill(process));
  }

  #parts(owner: SimulatedProcess): OperatorDependencies {
    const { cluster, watches, random, say } = this.#around;
    const { link, identity } = this;
    const carry: Carrier = (request, signal) => link.request(owner, request, signal);
    const client = {
      ...verbsOf(cluster.api, carry, carry),
      stream: (path: string, signal: AbortSignal) => watches.stream(path, { link, owner, signal }),
      namespace: 'holdfast',
      manager: 'holdfast',
    };
    return {
      // The operator uses only these methods of the client.
      client: client as unknown as KubeClient,
      images: IMAGES,
      ipv6: false,
      identity,
      routers: cluster.routers.ask,
      log: (about, text) => say(identity, about, text),
      now: () => Date.now(),
      random: (bytes) => cluster.api.secret(bytes),
      jitter: () => random.next(),
      onReady: () => undefined,
    };
  }
}
