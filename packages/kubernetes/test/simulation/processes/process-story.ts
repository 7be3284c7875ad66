/**
 * Runs whole operators on a simulated cluster, in virtual time. The test triggers no reconciliation: they learn of
 * changes through their watches, elect a leader through their lease, and retry on their own timers. The seed determines
 * everything.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import type { CoordinationLease } from '@holdfast/kube/controllers';
import { CONTROLLER_LEASE } from '../../../src/platform/objects/names.ts';
import { randomFrom, type Random } from '@holdfast/testing/random';
import { LOSSES, release } from '../disturbance.ts';
import { Simulation, type Release } from '../simulation.ts';
import { FIRST, LAST } from '../stories.ts';
import { VirtualTime } from '@holdfast/testing/virtual-time';
import { ControllerPod } from './controller-pod.ts';
import { NO_ANSWER, TROUBLES } from './network-link.ts';
import { SimulatedWatches } from './simulated-watches.ts';

/** All times are in ms. */
const TICK = 1_000;
/** The longest pause between two faults. Each run picks one. */
const CALM = [1_000, 4_000, 10_000];
/** The durations of faults, chosen around the lease's timings and beyond the request timeout. */
const LASTS = [300, 3_000, 9_000, 12_000, 18_000, 40_000];
const SKEWS = [-3_600_000, -20_000, 20_000, 3_600_000];
/** The time allowed after the last fault, in which a silent watch times out and a failed reconciliation is retried. */
const RECOVERS = 200_000;
/**
 * The time allowed for a release on a healthy cluster. A controller that missed a change would resync only after 300 s.
 */
const RELEASE_TAKES = 60_000;

/** The errors that a controller may log: about the network, the API server's refusals, and its lease. */
const COMPLAINT = new RegExp(`^(Cannot |${NO_ANSWER}|The watch of \\w+ was silent|it took too long)`);
const STEP = /^[a-z-]+: /;

export interface ProcessStory {
  /** The final state of the cluster. */
  readonly cluster: Simulation;
  readonly log: readonly string[];
  /** How often a controller began to lead. */
  readonly terms: number;
}

/** @throws with the controllers' log, when a promise is broken */
export async function processStory(seed: number, faults: number): Promise<ProcessStory> {
  const releases = await fc.sample(release, { seed, numRuns: 8 });
  using time = new VirtualTime();
  const story = new Story(time, seed, releases);
  try {
    await story.run(faults);
    return story;
  } catch (cause) {
    throw new Error(`seed ${seed}, at ${Math.round(time.now)} ms:\n${story.log.slice(-30).join('\n')}`, {
      cause,
    });
  }
}

class Story implements ProcessStory {
  readonly cluster = new Simulation();
  readonly log: string[] = [];
  terms = 0;
  readonly #time: VirtualTime;
  readonly #random: Random;
  readonly #watches: SimulatedWatches;
  readonly #pods: readonly ControllerPod[];
  readonly #releases: readonly Release[];

  constructor(time: VirtualTime, seed: number, releases: readonly Release[]) {
    this.#time = time;
    this.#random = randomFrom(seed);
    this.#releases = releases;
    this.#watches = new SimulatedWatches(this.cluster.api, time);
    const around = {
      time,
      random: this.#random,
      cluster: this.cluster,
      watches: this.#watches,
      say: this.#hear,
    };
    this.#pods = ['a', 'b'].map((name) => new ControllerPod(name, around));
  }

  async run(faults: number): Promise<void> {
    const { cluster } = this;
    setInterval(() => cluster.tick(), TICK);
    cluster.release(FIRST);
    const calm = this.#random.pick(CALM);
    for (let left = faults; left > 0; left -= 1) {
      if (this.#random.next() < 0.2) cluster.release(this.#random.pick(this.#releases));
      await this.#pass(this.#random.next() * calm);
      this.#harm();
    }
    await this.#pass(Math.max(...LASTS));
    cluster.routers.stuck.clear();
    await this.#pass(RECOVERS);
    await this.#checkRest();
    cluster.release(LAST);
    await this.#pass(RELEASE_TAKES);
    await this.#checkRest();
  }

  async #pass(ms: number): Promise<void> {
    let isOver = false;
    this.#time.after(ms, () => (isOver = true));
    await this.#time.until(() => {
      this.cluster.check();
      return isOver;
    });
  }

  /** Checks that a controller with a perfect cache would find nothing left to do. */
  async #checkRest(): Promise<void> {
    const { api, controllers } = this.cluster;
    const before = api.history.length;
    controllers[0]?.catchUp();
    await controllers[0]?.round();
    const undone = api.history.slice(before).map(({ kind, name }) => `${kind} ${name}`);
    assert.deepEqual(undone, [], 'something was left undone');
  }

  #harm(): void {
    const random = this.#random;
    const cluster = this.cluster;
    // The leader is picked more often, because its faults matter most.
    const leader = this.#pods.filter(({ identity }) => identity === this.#holder());
    const pod = random.pick([...this.#pods, ...leader]);
    const trouble = random.pick(TROUBLES);
    const suffer = (pods: readonly ControllerPod[]): void =>
      this.#forAWhile((isOn) => pods.forEach(({ link }) => link.suffer(isOn ? trouble : undefined)));
    const harms: Readonly<Record<string, () => void>> = {
      [`${pod.identity} is killed`]: () => pod.kill(),
      [`${pod.identity} is evicted`]: () => pod.evict(),
      [`${pod.identity} is frozen`]: () => this.#forAWhile((isOn) => pod.freeze(isOn)),
      [`the clock of ${pod.identity} jumps`]: () =>
        this.#forAWhile((isOn) => pod.setClock(isOn ? random.pick(SKEWS) : 0)),
      [`the link of ${pod.identity} is ${trouble}`]: () => suffer([pod]),
      [`all links are ${trouble}`]: () => suffer(this.#pods),
      'old versions are forgotten': () => this.#watches.compact(),
      'a pod is killed': () => cluster.killPod(Math.floor(random.next() * 30)),
      'a router stalls or goes on': () => cluster.stallRouter(Math.floor(random.next() * 30)),
      'an object is deleted': () => cluster.lose(...random.pick<readonly [string, string]>(LOSSES)),
    };
    const [what, harm] = random.pick(Object.entries(harms));
    this.#note(`-- ${what}`);
    harm();
  }

  #forAWhile(set: (isOn: boolean) => void): void {
    set(true);
    this.#time.after(this.#random.pick(LASTS), () => set(false));
  }

  readonly #hear = (identity: string, about: string, text: string): void => {
    const line = `${identity} ${about}: ${text}`;
    this.#note(line);
    if (about === 'controller') this.terms += Number(text === 'became the leader');
    else if (STEP.test(text)) {
      if (this.#holder() !== identity) this.#time.fault ??= new Error(`a step without the lease: ${line}`);
    } else if (!COMPLAINT.test(text))
      this.#time.fault ??= new Error(`an error that no fault explains: ${line}`);
  };

  #holder(): string | undefined {
    const lease = this.cluster.api.get('Lease', { name: CONTROLLER_LEASE }) as CoordinationLease | undefined;
    return lease?.spec?.holderIdentity;
  }

  #note(line: string): void {
    this.log.push(`${Math.round(this.#time.now)} ${line}`);
  }
}
