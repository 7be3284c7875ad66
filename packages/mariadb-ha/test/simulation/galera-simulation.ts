/**
 * A deterministic simulation of a Galera cluster whose members are all killed under writes, again and again. With intact volumes it must
 * never need an operator. At the end the writer's volume comes back older, and then it must rather stop than lose a write.
 */
import { needsOperator } from '../../src/recovery/data-report.ts';
import { VirtualTime } from '@holdfast/testing/virtual-time';
import { randomFrom } from '@holdfast/testing/random';
import { GaleraAgent, type GaleraSurroundings } from './galera-agent.ts';
import { cutPower } from './power-cut.ts';
import { SimulatedGalera } from './simulated-galera.ts';
import { SimulatedLease } from './simulated-lease.ts';
import { SimulatedSqlProxy } from './simulated-sql-proxy.ts';
import type { Outcome } from './simulation.ts';

/** How long recovery may take, and the interval at which exited agents are restarted, in ms. */
const RECOVERS = 90_000;
const RESTART = 500;
/** The number of writes that the older volume lacks. They take longer than the lease needs to record a position. */
const OLDER_BY = 80;
/** The longest pause between two statements of a session, in ms. */
const STATEMENT = 200;

/** Every third seed has `writers: all`. */
export async function simulateGalera(seed: number, cuts: number, writeDelay = 0): Promise<Outcome> {
  using time = new VirtualTime();
  const random = randomFrom(seed);
  const store = new SimulatedLease(time, random);
  const cluster = new SimulatedGalera(time, random);
  store.writeDelay = writeDelay;
  const agents: GaleraAgent[] = [];
  const said: string[] = [];
  const say = (line: string): void => void said.push(`${Math.round(time.now)} ${line}`);
  const about = { time, random, store, cluster, agents, say, isMultiPrimary: seed % 3 === 0 };
  agents.push(...[1, 2, 3].map((number) => new GaleraAgent(number, about)));
  const keepStarting = (): void => {
    for (const agent of agents) agent.start();
    time.after(RESTART, keepStarting);
  };
  keepStarting();
  const proxy = new SimulatedSqlProxy(about);
  for (const role of ['primary', 'writes'] as const)
    proxy.connect(
      role,
      () => STATEMENT * random.next(),
      () => (_, done) => done(),
    );
  const wrong = (await cutWithIntactVolumes(about, cuts)) ?? (await cutWithOlderVolume(about));
  return {
    wrong: [...cluster.wrong, ...proxy.wrong, ...(wrong === undefined ? [] : [wrong])],
    acknowledged: cluster.acknowledged,
    changes: store.lease.epoch,
    storageFaults: Number(said.some((line) => line.endsWith('its volume is older'))),
    said: () => said.join('\n'),
  };
}

/** @returns what went wrong, apart from lost writes, which the cluster reports */
async function cutWithIntactVolumes(about: GaleraSurroundings, cuts: number): Promise<string | undefined> {
  const { random, store, agents } = about;
  for (let left = cuts; left > 0 && store.question === undefined; left -= 1) {
    if (random.next() < 0.6) await recovery(about, 30 * random.next());
    const maySwitchOver = store.lease.state === 'active' && store.lease.blocked === null;
    if (maySwitchOver && random.next() < 0.2) store.change({ wanted: random.pick(agents).address.id });
    await cutPower(about, agents);
  }
  const problem = await recovery(about, OLDER_BY);
  return store.question === undefined ? problem : `it asks without need: ${store.question}`;
}

/** If the members stop and ask, the right volume comes back, and they must go on by themselves. */
async function cutWithOlderVolume(about: GaleraSurroundings): Promise<string | undefined> {
  const { time, store, agents, say } = about;
  const snapshots = agents.map(({ volume }) => ({ ...volume }));
  await recovery(about, OLDER_BY);
  const recorded = time.now + 3 * store.writeDelay;
  await time.until(() => time.now >= recorded);
  const index = agents.findIndex(({ address }) => address.id === store.lease.primary);
  const writer = agents[index];
  const snapshot = snapshots[index];
  if (writer === undefined || snapshot === undefined) return 'there is no writer';
  const { volume } = writer;
  writer.kill();
  writer.volume = snapshot;
  say(`${writer.address.id}: its volume is older`);
  await cutPower(about, agents.toSpliced(index, 1));
  const problem = await recovery(about, 1);
  if (store.question === undefined) return problem;
  say(`${writer.address.id}: its volume is back`);
  writer.kill();
  writer.volume = volume;
  await time.until(orTooLate(about, () => store.lease.blocked === null));
  return recovery(about, 1);
}

/**
 * Waits until all servers are in the cluster, and this many more writes are acknowledged.
 * @returns why that did not happen
 */
async function recovery(about: GaleraSurroundings, writes: number): Promise<string | undefined> {
  const { time, store, cluster, agents } = about;
  const enough = cluster.acknowledged + writes;
  const isWell = (): boolean => cluster.acknowledged > enough && cluster.component.size === agents.length;
  await time.until(orTooLate(about, () => isWell() || needsOperator(store.lease.blocked)));
  return isWell() ? undefined : `it does not recover: ${JSON.stringify(store.lease)}`;
}

/** Returns a condition that also holds once a recovery has taken too long. */
function orTooLate({ time }: GaleraSurroundings, isSo: () => boolean): () => boolean {
  const end = time.now + RECOVERS;
  return () => isSo() || time.now > end;
}
