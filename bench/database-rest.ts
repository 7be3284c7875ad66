/**
 * Measures failovers that strike an idle database, whose agents are resting between reconciliations. `database.ts`
 * measures them under load.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { ReplicatedDatabase } from '@holdfast/mariadb-ha/testing/replicated';
import type { Bench } from './bench.ts';
import { TIMES, untilAllJoined } from './database.ts';
import { median, spread, type Measurement } from './measurement.ts';

/** The agents are resting this many ms after the last event. */
const SETTLE_MS = 2_200;
/** Each fault falls at a random point between two heartbeats. */
const HEARTBEAT_MS = 200;
const POLL_MS = 5;

interface Fault {
  readonly target: 'primary' | 'standby';
  readonly signal: 'SIGKILL' | 'SIGSTOP';
  readonly processes: readonly ('agent' | 'server')[];
  /** The failover timeout doubles after this many in a row. */
  readonly most?: number;
}

const FAULTS: Readonly<Record<string, Fault>> = {
  killed: { target: 'primary', signal: 'SIGKILL', processes: ['server'] },
  'agent-killed': { target: 'primary', signal: 'SIGKILL', processes: ['agent'] },
  frozen: { target: 'primary', signal: 'SIGSTOP', processes: ['server'] },
  'host-frozen': { target: 'primary', signal: 'SIGSTOP', processes: ['agent', 'server'], most: 2 },
  'standby-killed': { target: 'standby', signal: 'SIGKILL', processes: ['server'] },
};

export const databaseRest: Bench = {
  title: 'failover of an idle database with replication',
  async run(progress) {
    const measurements: Measurement[] = [];
    for (const [name, fault] of Object.entries(FAULTS)) {
      // Earlier failovers would have lengthened the timeout.
      await using servers = await ReplicatedDatabase.create(3);
      for (const { id } of servers.members) servers.start(id);
      servers.keepStarting();
      const times: number[] = [];
      while (times.length < Math.min(TIMES, fault.most ?? TIMES)) {
        times.push(await timeOf(servers, fault));
        progress(`${name}: ${times.at(-1)?.toFixed(2)} s`);
      }
      const about = `until the lease names another ${fault.target}, median, ${spread(times)}`;
      measurements.push({ name: `database-rest.${name}`, value: median(times), unit: 's', about });
    }
    return measurements;
  },
};

async function timeOf(servers: ReplicatedDatabase, { target, signal, processes }: Fault): Promise<number> {
  await untilAllJoined(servers);
  await delay(SETTLE_MS + HEARTBEAT_MS * Math.random());
  const before = await servers.healthy();
  const id = (target === 'primary' ? before.primary : before.standby?.id) ?? '';
  const agent = servers.agents.get(id);
  const server = servers.serverOf(id);
  const start = performance.now();
  if (processes.includes('agent')) agent?.kill(signal);
  if (processes.includes('server')) process.kill(server, signal);
  const isReplaced = async (): Promise<boolean> => {
    const { epoch, state, standby } = await servers.lease();
    if (target === 'primary') return epoch > before.epoch && state === 'active';
    return standby !== null && standby.life !== before.standby?.life;
  };
  while (!(await isReplaced())) await delay(POLL_MS);
  const seconds = (performance.now() - start) / 1_000;
  // An agent that wakes up kills its server, which has been replaced.
  if (signal === 'SIGSTOP') agent?.kill('SIGCONT');
  return seconds;
}
