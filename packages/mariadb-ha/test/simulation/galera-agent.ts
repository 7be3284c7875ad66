/** A Galera member's agent, with the real decision code and simulated surroundings. */
import { LeaseKeeper } from '../../src/cluster/lease-keeper.ts';
import type { MemberAddress, MemberState } from '../../src/cluster/member.ts';
import { DEFAULT_TIMEOUT } from '../../src/cluster/timeouts.ts';
import { GaleraMember } from '../../src/galera/galera-member.ts';
import type { GaleraServer } from '../../src/galera/galera-server.ts';
import { GALERA } from '../../src/recovery/data-report.ts';
import type { ServerRow, ServerSession } from '@holdfast/mariadb';
import { SimulatedProcess } from '@holdfast/testing/virtual-time';
import type { PowerCutParts } from './power-cut.ts';
import { GaleraNode, UUID, type GaleraVolume, type SimulatedGalera } from './simulated-galera.ts';
import { SimulatedRouting } from './simulated-routing.ts';

/** The longest durations of a request, and of a recovery, a start or a clone, in ms. */
const REQUEST = 6;
export const SLOW_STEP = 400;
/** The interval between the attempts of a statement or a join that has to wait, and how long a join does so, in ms. */
const RETRY = 50;
const JOIN_TIMEOUT = 10_000;

type Timing = Pick<PowerCutParts, 'time' | 'random'>;

export interface GaleraSurroundings extends PowerCutParts {
  readonly cluster: SimulatedGalera;
  readonly agents: readonly GaleraAgent[];
  readonly isMultiPrimary: boolean;
}

export class GaleraAgent {
  readonly address: MemberAddress;
  readonly #number: number;
  readonly #about: GaleraSurroundings;
  #process = Object.assign(new SimulatedProcess(), { isAlive: false });
  #member: GaleraMember | undefined;
  volume: GaleraVolume = { seqno: undefined };
  server: GaleraNode | undefined;
  routing: SimulatedRouting | undefined;

  constructor(number: number, about: GaleraSurroundings) {
    this.#number = number;
    this.#about = about;
    this.address = { id: `db-${number}`, host: `host-${number}`, port: 3306 };
  }

  get sqlServer(): GaleraNode | undefined {
    return this.server;
  }

  /** Does nothing while the agent runs. */
  start(): void {
    if (this.#process.isAlive) return;
    this.#process = new SimulatedProcess();
    this.#about.time.as(this.#process, () => {
      this.#member = this.#makeMember();
      void this.#member.run(new AbortController().signal);
      this.routing?.start();
    });
  }

  /** Kills the agent, and with it its server. */
  kill(): void {
    this.#process.isAlive = false;
    this.server?.kill();
    this.routing?.onExit(this.#about.random.next() < 0.7);
  }

  #makeMember(): GaleraMember {
    const { time, store, agents, isMultiPrimary, say } = this.#about;
    const { id } = this.address;
    const clock = (): number => time.now;
    const keeper = new LeaseKeeper({
      self: id,
      store: store.for(this.#number),
      clock,
      baseTimeout: DEFAULT_TIMEOUT,
      generation: { topology: 'galera', restore: 0 },
    });
    const { feed } = (this.routing = new SimulatedRouting({
      time,
      self: id,
      process: this.#process,
      member: () => member,
      keeper: () => keeper,
      server: () => this.server,
    }));
    const member: GaleraMember = new GaleraMember({
      self: this.address,
      others: agents.filter((agent) => agent !== this).map(({ address }) => address),
      order: agents.map(({ address }) => address.id),
      isMultiPrimary,
      admin: { user: 'holdfast', password: '' },
      server: this.#asServer(),
      keeper,
      agreement: async () => ({ kind: 'agrees' }),
      isStopping: () => false,
      hasUncomparedValues: async () => false,
      fetchState: (member) => take(this.#about, REQUEST).then(() => this.#agentOf(member).#state()),
      hasExited: async (member) => this.#agentOf(member).server?.isAlive !== true,
      watchExit: async (member) => this.#agentOf(member).server?.ended,
      withdrawn: () => take(this.#about, REQUEST).then(() => feed.withdrawn()),
      clients: feed,
      clock,
      log: (line) => say(`${id}: ${line}`),
    });
    return member;
  }

  #agentOf({ id }: MemberAddress): GaleraAgent {
    return this.#about.agents.find(({ address }) => address.id === id) ?? this;
  }

  async #state(): Promise<MemberState | undefined> {
    return this.#process.isAlive ? this.#member?.state() : undefined;
  }

  #asServer(): GaleraServer {
    const own = (): GaleraNode | undefined => this.server;
    const process = {
      get isRunning() {
        return own()?.isAlive === true;
      },
      get ended() {
        return own()?.ended;
      },
      kill: () => own()?.kill(),
      describe: async () =>
        this.volume.seqno === undefined ? { hasData: false } : { hasData: true, history: GALERA },
      stamp: async () => undefined,
      connect: () => connectToNode(own(), this.#about),
    };
    const server: Pick<GaleraServer, 'tablesFingerprint' | 'position' | 'run' | 'cloneFrom'> = {
      tablesFingerprint: async () => '',
      position: async () => {
        await take(this.#about, SLOW_STEP);
        const { seqno } = this.volume;
        return seqno === undefined ? undefined : { uuid: UUID, seqno };
      },
      run: ({ begins }) => {
        this.server = new GaleraNode(this.#about.cluster, this.volume);
        return startNode(this.server, begins, this.#about);
      },
      cloneFrom: async (member) => {
        const donor = this.#agentOf(member).server;
        await take(this.#about, SLOW_STEP);
        if (donor?.isAlive !== true) throw new Error(`${member.id} gives no clone`);
        this.volume.seqno = this.#about.cluster.seqno;
      },
    };
    return { ...server, process } as unknown as GaleraServer;
  }
}

/** Resolves after at most this many ms, unless the agent is killed first. */
export function take({ time, random }: Timing, most: number): Promise<void> {
  return new Promise((resolve) => void time.after(most * random.next(), resolve));
}

export async function connectToNode(server: GaleraNode | undefined, timing: Timing): Promise<ServerSession> {
  const rows = async (sql: string): Promise<ServerRow[]> => {
    await take(timing, REQUEST);
    for (;;) {
      const result = server?.execute(sql);
      if (result !== undefined) return result;
      await take(timing, RETRY);
    }
  };
  await rows('DO 1');
  const text = async (expression: string): Promise<string> =>
    String(Number(expression.includes('read_only') && server?.isReadOnly));
  const run = async (...statements: string[]): Promise<void> => {
    for (const sql of statements) await rows(sql);
  };
  return { rows, run, text, close: () => undefined } as unknown as ServerSession;
}

/** Resolves when the server has bootstrapped or joined the cluster. */
export async function startNode(
  server: GaleraNode,
  begins: boolean,
  context: Timing & { cluster: SimulatedGalera },
): Promise<void> {
  const { cluster, time } = context;
  const end = time.now + JOIN_TIMEOUT;
  await take(context, SLOW_STEP);
  if (server.isAlive && begins) return cluster.bootstrap(server);
  while (server.isAlive && time.now < end) {
    if (cluster.join(server)) return;
    await take(context, RETRY);
  }
  server.kill();
  throw new Error('MariaDB has exited');
}
