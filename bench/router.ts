/**
 * Compares the CPU time per request of Holdfast's router with a bare HAProxy round robin, and with nginx doing the same
 * job. The proxies take short turns in random order, which cancels out the machine's drift. Two processes with the same
 * configuration can differ by several percent, so all of them are started again for each round.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '@holdfast/testing/free-port';
import type { Bench } from './bench.ts';
import { Haproxy, runtimeSocket } from './haproxy.ts';
import { format, median, spread, type Measurement } from './measurement.ts';
import { answeringConfig, KINDS, type Kind } from './router-layout.ts';
import { RouterLoad, USERS } from './router-load.ts';
import { holdfast, nginx, roundRobin, type StartProxy } from './router-proxies.ts';

const ROUNDS = 9;
const TURNS = 25;
const REQUESTS_A_TURN = 256;
/** The goals, as multiples of the round robin's time. */
const GOALS = { defaults: 1.25, tuned: 1.1 } as const;
const SMALL = 8 * 1024;

interface Setup {
  readonly name: string;
  readonly start: StartProxy;
  readonly kinds?: readonly Kind[];
  readonly goal?: number;
}

const BARE = 'bare.stateless';
const SETUPS: readonly Setup[] = [
  { name: 'bare', start: roundRobin, kinds: ['stateless'] },
  { name: 'routes-3', start: holdfast({ routes: 3 }), goal: GOALS.defaults },
  { name: 'routes-100', start: holdfast({ routes: 100 }), goal: GOALS.defaults },
  // Before HAProxy 3.4, this equals `routes-3`.
  {
    name: 'whole-buffers',
    start: holdfast({ routes: 3 }, (config) => config.replace(/.*use-small-buffers.*\n/, '')),
  },
  { name: 'hosts-3', start: holdfast({ routes: 3, byHost: true }), kinds: ['stateless'] },
  { name: 'hosts-100', start: holdfast({ routes: 100, byHost: true }), kinds: ['stateless'] },
  { name: 'small-headers', start: holdfast({ routes: 3, maxHeaderSize: SMALL }) },
  { name: 'no-retries', start: holdfast({ routes: 3, retryReads: false }) },
  {
    name: 'both-keys',
    start: holdfast({ routes: 3, maxHeaderSize: SMALL, retryReads: false }),
    goal: GOALS.tuned,
  },
  { name: 'nginx-3', start: nginx({ routes: 3 }), kinds: ['stateless', 'table'] },
  { name: 'nginx-100', start: nginx({ routes: 100 }), kinds: ['stateless', 'table'] },
];

export const router: Bench = {
  title: "the router's CPU time a request, beside a bare HAProxy round robin and nginx",
  async run(progress) {
    const rounds: Round[] = [];
    while (rounds.length < ROUNDS) {
      const round = await measureRound(SETUPS);
      rounds.push(round);
      progress(`round ${rounds.length} of ${ROUNDS}: the round robin takes ${format(bareTime(round))} µs`);
    }
    return SETUPS.slice(1).flatMap((setup) =>
      (setup.kinds ?? KINDS).map((kind) => figure(setup, kind, rounds)),
    );
  },
};

/** Two proxies take their turns so quickly that both are above the rate from which the router samples. */
export const percentiles: Bench = {
  title: "the router's CPU time a request, beside the same router without its latency histogram",
  async run(progress) {
    const untimed = holdfast({ routes: 3 }, (config) => config.replaceAll(/.*txn\.began.*\n/g, ''));
    const timed: Setup = {
      name: 'percentiles',
      start: holdfast({ routes: 3 }),
      kinds: ['stateless'],
      goal: 1.05,
    };
    const rounds: Round[] = [];
    while (rounds.length < ROUNDS) {
      rounds.push(await measureRound([{ name: 'bare', start: untimed, kinds: ['stateless'] }, timed]));
      progress(`round ${rounds.length} of ${ROUNDS}`);
    }
    return [figure(timed, 'stateless', rounds)];
  },
};

/** The CPU time per request in each turn, in µs, by `SETUP.KIND`. */
type Round = ReadonlyMap<string, readonly number[]>;

function bareTime(round: Round): number {
  return median(round.get(BARE) ?? []);
}

function figure({ name, goal }: Setup, kind: Kind, rounds: readonly Round[]): Measurement {
  const ratios = rounds.map((round) => {
    const own = round.get(`${name}.${kind}`) ?? [];
    const bare = round.get(BARE) ?? [];
    return median(own.map((time, turn) => time / (bare[turn] ?? NaN)));
  });
  return {
    name: `router.${name}.${kind}`,
    value: median(ratios),
    unit: 'times',
    ...(goal === undefined ? {} : { goal }),
    about: `of the baseline's ${format(median(rounds.map(bareTime)))} µs, median, ${spread(ratios)} rounds`,
  };
}

async function measureRound(setups: readonly Setup[]): Promise<Round> {
  await using resources = new AsyncDisposableStack();
  const loads = await startAll(setups, resources);
  // This opens the connections and gives every user a sticky session.
  for (const { load } of loads) await load.cost(USERS);
  for (let turn = 0; turn < TURNS; turn += 1) {
    const order = loads.map((one) => ({ ...one, at: Math.random() })).toSorted((a, b) => a.at - b.at);
    for (const { load, times } of order) times.push(await load.cost(REQUESTS_A_TURN));
  }
  return new Map(loads.map(({ name, times }) => [name, times]));
}

interface NamedLoad {
  readonly name: string;
  readonly load: RouterLoad;
  readonly times: number[];
}

async function startAll(setups: readonly Setup[], resources: AsyncDisposableStack): Promise<NamedLoad[]> {
  const newFolder = async (): Promise<string> =>
    resources.adopt(await mkdtemp(join(tmpdir(), 'holdfast-bench-')), (made) =>
      rm(made, { recursive: true, force: true }),
    );
  const instances = [await freePort(), await freePort()];
  const behind = await newFolder();
  resources.use(await Haproxy.start(behind, answeringConfig(instances, runtimeSocket(behind))));
  const loads: NamedLoad[] = [];
  for (const { name, start, kinds = KINDS } of setups) {
    const port = await freePort();
    const worker = await start({ port, instances }, await newFolder(), resources);
    for (const kind of kinds) {
      const load = resources.use(new RouterLoad({ port, worker }, `/${kind}`));
      loads.push({ name: `${name}.${kind}`, load, times: [] });
    }
  }
  return loads;
}
