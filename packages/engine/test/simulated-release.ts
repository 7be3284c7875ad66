/** One release with seeded traffic, which is sampled and judged every 2 s as the controller does. */
import { seededRandom } from '@holdfast/base';
import { LATENCY_BOUNDS, total } from '@holdfast/base/metrics';
import { CLIENT_GROUPS } from '@holdfast/sessions/protocol';
import type { RolloutSteps } from '@holdfast/spec';
import { isUnderWay, type Canary } from '../src/scaling/canary/canary.ts';
import { compareVersions, SAMPLE_MS } from '../src/scaling/canary/compare.ts';
import { NO_TRAFFIC, withSample, type TrafficSample } from '../src/scaling/canary/traffic.ts';
import { afterVerdict, verdictOf } from '../src/scaling/canary/verdict.ts';

export type Outcome =
  | 'served'
  | 'redirected'
  | 'rejected'
  | 'error'
  | 'hang'
  | 'stall'
  | 'abandoned'
  | 'slow';

export interface Scenario {
  readonly perSecond: number;
  readonly users: number;
  /** The part of the requests whose clients keep no cookies. */
  readonly anonymous: number;
  /** In ms. */
  readonly hold: number;
  /** Whether there are failovers, bursts and crawlers. */
  readonly hasIncidents: boolean;
  /** What a bad version does with a request. */
  readonly flaw?: (request: { share: number; isAnonymous: boolean; chance: number }) => Outcome | undefined;
  /** All traffic ends once the flaw has hit this many requests. */
  readonly victims?: number;
}

export interface Result {
  readonly canary: Canary;
  /** In s: when it ended, and when the flaw first hit a request, or its last victim. */
  readonly endedAt: number;
  readonly flawAt: number;
  /** Whether comparing the totals with a plain threshold would have rolled it back. */
  readonly failsThreshold: boolean;
}

const TICK = SAMPLE_MS / 1_000;
const LONGEST = 6 * 3_600;
const NONE = { stable: 0, canary: 0 };

const FIRST_STEP: Canary = {
  phase: 'serving',
  share: 10,
  since: 0,
  from: 'a',
  revision: 'b',
  discarded: [],
  stableIds: [],
  canaryIds: [],
  token: 't',
};

const counters = () => ({
  ...NO_TRAFFIC,
  latency: [] as number[],
  served: [] as number[],
  redirected: [] as number[],
  rejected: [] as number[],
});

const increment = (counts: number[], at: number): void => {
  while (counts.length <= at) counts.push(0);
  counts[at] = (counts[at] ?? 0) + 1;
};

class Traffic {
  flawAt = Infinity;
  #victims = 0;
  /** The responses that later samples will count, by their second. */
  #late: { at: number; version: 'stable' | 'canary'; count: (into: ReturnType<typeof counters>) => void }[] =
    [];
  readonly #scenario: Scenario;
  readonly #random: () => number;
  readonly #world;

  constructor(seed: number, scenario: Scenario) {
    const random = seededRandom(seed);
    this.#scenario = scenario;
    this.#random = random;
    const sometimes = (most: number): number => (random() < 0.5 ? 0 : most * random());
    const incident = (longest: number) => ({
      from: scenario.hasIncidents ? (random() * 1.5 * (2 * scenario.hold + 30_000)) / 1_000 : Infinity,
      length: 2 + longest * random(),
    });
    const client = () => ({ slot: 100 * random(), group: Math.floor(CLIENT_GROUPS * random()) });
    this.#world = {
      users: Array.from({ length: scenario.users }, client),
      median: 20 + 100 * random(),
      usual: {
        error: sometimes(0.005),
        rejected: sometimes(0.05),
        redirected: sometimes(0.1),
        abandoned: sometimes(0.02),
        hang: sometimes(0.001),
        stall: sometimes(0.1),
        slow: sometimes(0.02),
      },
      warmUp: { length: 6 * random(), errors: sometimes(0.1) },
      // The controller notices most failovers after a few seconds, and each version takes its own time to reconnect.
      failover: {
        ...incident(20),
        writes: 0.1 + 0.9 * random(),
        noticed: random() < 0.8 ? 1 + 4 * random() : Infinity,
        stable: 6 * random(),
        canary: 6 * random(),
      },
      burst: incident(30),
      crawlers: [90, 20].map((longest) => ({
        ...incident(longest),
        ...client(),
        perSecond: 1 + 19 * random(),
        isAnonymous: random() < 0.3,
      })),
    };
  }

  /** A reload leaves the requests in flight to the old worker, which is no longer read. */
  reload(): void {
    this.#late = [];
  }

  sample(second: number, share: number): Omit<TrafficSample, 'at'> {
    const { users, burst, failover, crawlers } = this.#world;
    const random = this.#random;
    const { perSecond, anonymous, victims = Infinity } = this.#scenario;
    const seen = { stable: counters(), canary: counters() };
    const during = ({ from, length }: typeof burst): boolean => second >= from && second < from + length;
    const load = during(burst) ? 4 : 1;
    const send = (client: (typeof users)[number] | undefined, outcome?: Outcome): void => {
      const version = (client?.slot ?? 100 * random()) < share ? 'canary' : 'stable';
      if (this.#victims >= victims) return;
      const flaw = version === 'canary' ? this.#flaw(second, share, client === undefined) : undefined;
      this.#count(
        seen[version],
        { second, version, load, group: client?.group ?? CLIENT_GROUPS },
        flaw ?? outcome ?? this.#usualOutcome(second, version, load),
      );
    };
    // A visit is a page with its assets, so its three requests come together.
    for (let visits = this.#arrivals((perSecond * load) / 3); visits > 0; visits -= 1) {
      const user = random() < anonymous ? undefined : users[Math.floor(users.length * random() ** 2)];
      for (let left = 3; left > 0; left -= 1) send(user);
    }
    for (const crawler of crawlers.filter(during))
      for (let left = this.#arrivals(crawler.perSecond); left > 0; left -= 1)
        send(crawler.isAnonymous ? undefined : crawler, 'rejected');
    this.#countLate(second, seen);
    return { ...seen, isOutage: during(failover) && second >= failover.from + failover.noticed };
  }

  #countLate(second: number, seen: Record<'stable' | 'canary', ReturnType<typeof counters>>): void {
    for (const { at, version, count } of this.#late) if (at <= second) count(seen[version]);
    this.#late = this.#late.filter(({ at }) => at > second);
  }

  #arrivals(perSecond: number): number {
    return Math.floor(perSecond * TICK * (0.5 + this.#random()) + this.#random());
  }

  #flaw(second: number, share: number, isAnonymous: boolean): Outcome | undefined {
    const outcome = this.#scenario.flaw?.({ share, isAnonymous, chance: this.#random() });
    if (outcome !== undefined && ++this.#victims === (this.#scenario.victims ?? 1)) this.flawAt = second;
    return outcome;
  }

  #usualOutcome(second: number, version: 'stable' | 'canary', load: number): Outcome {
    const { usual, failover, warmUp } = this.#world;
    const isDown = second >= failover.from && second < failover.from + failover.length + failover[version];
    const isCold = version === 'canary' && second < warmUp.length;
    let chance =
      this.#random() - (isDown ? failover.writes : 0) - (isCold ? warmUp.errors : 0) - (load > 1 ? 0.03 : 0);
    for (const outcome of ['error', 'rejected', 'redirected', 'abandoned', 'hang', 'stall', 'slow'] as const)
      if ((chance -= usual[outcome]) < 0) return outcome;
    return 'served';
  }

  #count(
    seen: ReturnType<typeof counters>,
    {
      second,
      version,
      load,
      group,
    }: { second: number; version: 'stable' | 'canary'; load: number; group: number },
    outcome: Outcome,
  ): void {
    const { median, warmUp } = this.#world;
    const random = this.#random;
    seen.requests += 1;
    seen.unanswered += 1;
    if (outcome === 'abandoned') seen.abandoned += 1;
    if (outcome === 'stall') seen.open += 1;
    if (outcome === 'hang') return;
    const slowdown = load * (version === 'canary' && second < warmUp.length ? 5 : 1);
    const ms =
      outcome === 'slow'
        ? 1_000 + 20_000 * random() ** 2
        : median * slowdown * Math.exp(random() + random() + random() - 1.5);
    const count = (into: typeof seen): void => {
      into.unanswered -= 1;
      increment(
        into.latency,
        LATENCY_BOUNDS.findIndex((bound) => ms < bound),
      );
      if (outcome === 'error') into.errors += 1;
      else increment(into[outcome === 'rejected' || outcome === 'redirected' ? outcome : 'served'], group);
    };
    const at = second + ms / 1_000 - TICK * random();
    if (at <= second) count(seen);
    else this.#late.push({ at, version, count });
  }
}

function exceedsThreshold(samples: readonly TrafficSample[]): boolean {
  const sum = (version: 'stable' | 'canary', figure: 'requests' | 'errors'): number =>
    total(samples.map((one) => one[version][figure]));
  const rate = (version: 'stable' | 'canary'): number => sum(version, 'errors') / sum(version, 'requests');
  return sum('canary', 'requests') >= 100 && rate('canary') > rate('stable') + 0.01;
}

export function simulateRelease(seed: number, scenario: Scenario): Result {
  const traffic = new Traffic(seed, scenario);
  const steps: RolloutSteps = { steps: [10, 50], hold: scenario.hold, pauseAt: [], lowTraffic: 'continue' };
  let canary = FIRST_STEP;
  let second = 0;
  let failsThreshold = false;
  while (isUnderWay(canary) && second < LONGEST) {
    const step = canary;
    let samples: readonly TrafficSample[] = [];
    traffic.reload();
    for (let at = SAMPLE_MS, watchedFor = 0; canary === step && second < LONGEST; at += SAMPLE_MS) {
      const sample = traffic.sample((second += TICK), step.share);
      samples = withSample(samples, { ...sample, at });
      failsThreshold ||= exceedsThreshold(samples);
      if (sample.isOutage === true) continue;
      const comparison = compareVersions(samples, at, step);
      const evidence = {
        watchedFor: (watchedFor += SAMPLE_MS),
        downFor: NONE,
        crashes: NONE,
        comparison,
        smoke: { state: 'passed' },
      } as const;
      const facts = {
        canary,
        steps,
        evidence,
        request: undefined,
        isRouted: true,
        unready: undefined,
        hasNewerSessions: false,
      };
      canary = afterVerdict(canary, verdictOf(facts), second * 1_000);
    }
  }
  return { canary, endedAt: second, flawAt: traffic.flawAt, failsThreshold };
}

/** Returns a scenario with between one request in 50 s and 200 in a second. */
export function anyScenario(seed: number, hold: number): Scenario {
  const random = seededRandom(-seed);
  const perSecond = 0.02 * 10_000 ** random();
  const anonymous = [0, 1, random()][Math.floor(3 * random())] ?? 0;
  return { perSecond, users: Math.ceil(20 + 10 * perSecond * random()), anonymous, hold, hasIncidents: true };
}
