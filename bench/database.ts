/**
 * Measures how long writes pause when the primary of three servers is killed, frozen, partitioned or switched over. It
 * also compares write latency with a single server. All servers run on one machine, configured as by `up`.
 */
import { existsSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { createConnection } from 'mysql2/promise';
import { defined } from '@holdfast/base';
import { connectionOptions } from '@holdfast/mariadb';
import { WriteAddress } from '@holdfast/mariadb-ha/testing/clients/write-address';
import type { Differences } from '@holdfast/mariadb-ha/testing/placed';
import { Machines } from '@holdfast/mariadb-ha/testing/machines';
import { ReplicatedDatabase } from '@holdfast/mariadb-ha/testing/replicated';
import { until } from '@holdfast/testing/command';
import { Writers } from '@holdfast/mariadb-ha/testing/writers';
import type { Bench } from './bench.ts';
import { median, spread, type Measurement } from './measurement.ts';
import { writeCosts } from './write-cost.ts';

/** The variable allows a quick trial run. */
export const TIMES = Number(process.env['HOLDFAST_FAULTS'] ?? 5);
const CLIENTS = 8;
const FROZEN = 8_000;
const GOALS = { killed: 2, frozen: 6, 'cut-off': 6, switchover: 0.5, 'two-killed': undefined };

export const database: Bench = {
  title: 'failover, switchover and write latency with replication',
  run: (progress) => measureAll('database', {}, progress),
};

export const galera: Bench = {
  title: 'failover, switchover and write latency with Galera',
  run: (progress) => measureAll('galera', { isGalera: true }, progress),
};

type Progress = Parameters<Bench['run']>[0];

/** Injects a fault, and returns a function that undoes it if it does not heal by itself. */
type Fault = () => Promise<(() => Promise<void>) | void>;

async function measureAll(
  title: string,
  differences: Differences,
  progress: Progress,
): Promise<Measurement[]> {
  const onOneMachine = await measure(title, differences, progress);
  if (process.getuid?.() === 0) return [...onOneMachine, await cutOff(title, differences, progress)];
  progress('cut-off: not measured, since only root can make network namespaces');
  return onOneMachine;
}

/** Runs each server in a network namespace, and cuts the primary off from the others, the clients and the lease. */
async function cutOff(title: string, differences: Differences, progress: Progress): Promise<Measurement> {
  await using machines = await Machines.create(3);
  await using servers = await ReplicatedDatabase.create(3, { ...differences, machines });
  for (const { id } of servers.members) servers.start(id);
  return await pausesOf(servers, { title, name: 'cut-off', progress }, async () => {
    const primary = (await servers.lease()).primary ?? '';
    await servers.plug(primary, false);
    return async () => {
      await servers.plug(primary, true);
      await servers.complete();
    };
  });
}

async function pausesOf(
  servers: ReplicatedDatabase,
  {
    title,
    name,
    progress,
  }: { readonly title: string; readonly name: keyof typeof GOALS; readonly progress: Progress },
  fault: Fault,
): Promise<Measurement> {
  const found: number[] = [];
  await using writers = await writing(servers);
  while (found.length < TIMES) {
    await untilAllJoined(servers);
    await delay(500);
    const undo = await fault();
    found.push((await writers.longestPause(FROZEN)) / 1000);
    progress(`${name}: writes waited for ${found.at(-1)?.toFixed(2) ?? ''} s`);
    await undo?.();
  }
  return {
    name: `${title}.${name}`,
    value: median(found),
    unit: 's',
    ...defined({ goal: GOALS[name] }),
    about: `longest pause of ${CLIENTS} clients that write, median, ${spread(found)}`,
  };
}

/**
 * Waits for all members. A replaced Galera writer takes some seconds to rejoin, and a fault before that would be a
 * double fault.
 */
export async function untilAllJoined(servers: ReplicatedDatabase): Promise<void> {
  await until(
    () => `one server takes writes, and all others apply them: ${servers.logs()}`,
    async () => {
      const states = await Promise.all(servers.members.map(({ id }) => servers.stateOf(id)));
      const replicas = states.filter((state) => state?.role === 'replica' && state.applies === true);
      return replicas.length === states.length - 1;
    },
  );
  await servers.healthy();
}

async function measure(title: string, differences: Differences, progress: Progress): Promise<Measurement[]> {
  await using servers = await ReplicatedDatabase.create(3, differences);
  await using single = await ReplicatedDatabase.create(1);
  for (const { id } of servers.members) servers.start(id);
  single.start('db-1', { alone: true });
  await single.store.change(await single.lease(), { epoch: 1, primary: 'db-1', state: 'active' });
  await untilReached(single.url('db-1'));
  const measurements: Measurement[] = [];
  const pauses = async (name: keyof typeof GOALS, fault: Fault): Promise<void> =>
    void measurements.push(await pausesOf(servers, { title, name, progress }, fault));
  const primary = async (): Promise<string> => (await servers.lease()).primary ?? '';
  await pauses('killed', async () => void process.kill(servers.serverOf(await primary()), 'SIGKILL'));
  await pauses('frozen', async () => {
    const pid = servers.serverOf(await primary());
    process.kill(pid, 'SIGSTOP');
    // Its agent may have killed it by then.
    setTimeout(() => existsSync(`/proc/${pid}`) && process.kill(pid, 'SIGCONT'), FROZEN / 2);
  });
  await pauses('switchover', async () => {
    const lease = await servers.lease();
    await servers.store.change(lease, { wanted: lease.standby?.id ?? null });
  });
  await pauses('two-killed', async () => {
    const { primary: first, standby } = await servers.healthy();
    for (const id of [first, standby?.id]) process.kill(servers.serverOf(id ?? ''), 'SIGKILL');
  });
  await servers.complete();
  await using proxy = await WriteAddress.open(servers, { from: '127.0.0.2' });
  await untilReached(proxy.url);
  await emptyTable(single);
  const addresses = { single: single.url('db-1'), primary: servers.url(await primary()), proxy: proxy.url };
  return [...measurements, ...(await writeCosts(title, addresses))];
}

function untilReached(url: string): Promise<void> {
  return until(
    () => `a server answers at ${new URL(url).host}`,
    async () => {
      const connection = await createConnection(connectionOptions(url)).catch(() => undefined);
      connection?.destroy();
      return connection !== undefined;
    },
  );
}

async function emptyTable(database: ReplicatedDatabase): Promise<void> {
  const { primary } = await database.lease();
  const migrator = await createConnection(
    connectionOptions(database.url(primary ?? '', 'holdfast-migrator')),
  );
  await migrator.query('CREATE TABLE IF NOT EXISTS written (id BIGINT PRIMARY KEY)');
  await migrator.query('DELETE FROM written');
  migrator.destroy();
}

async function writing(database: ReplicatedDatabase): Promise<Writers> {
  await database.complete();
  await emptyTable(database);
  const writers = new Writers(database, CLIENTS, { pause: 0 });
  await writers.goOn();
  return writers;
}
