/**
 * Clients of the write address, behind a proxy that health-checks the agents as HAProxy does, and behind an SQL proxy. They verify
 * what they observe.
 */
import { checkTimeout, FALL } from '../../src/cluster/proxy-config.ts';
import { DEFAULT_TIMEOUT } from '../../src/cluster/timeouts.ts';
import type { Role } from '@holdfast/sql-proxy/agent';
import type { Random } from '@holdfast/testing/random';
import type { SimulatedAgent } from './simulated-agent.ts';
import type { Transaction } from './simulated-data.ts';
import { SimulatedMariadb, type Outcome } from './simulated-mariadb.ts';
import { SimulatedSqlProxy, type SqlProxyContext } from './simulated-sql-proxy.ts';
import type { VirtualTime } from '@holdfast/testing/virtual-time';

/** The health check intervals for the primary and for other members, and the check timeout, in ms. */
const ASKS = 200;
const ASKS_OTHERS = 50;
const SILENCE = checkTimeout(DEFAULT_TIMEOUT);
/** How long a client waits for a response, in ms. */
const PATIENCE = 2_000;
/** A writer with this many ms between its writes lets the members rest. */
const QUIET_PAUSE = 900;
/** The pause between two reads from a replica, in ms. */
const REPLICA_PAUSE = 300;

/** @param latest the last write that had been acknowledged when the statement was sent */
type Act = (server: SimulatedMariadb, next: () => void, latest: Transaction | undefined) => void;

export interface ClientsContext extends SqlProxyContext {
  readonly agents: readonly SimulatedAgent[];
  readonly isQuiet: boolean;
}

export class SimulatedClients {
  /** The outcome that the clients saw for each write. */
  readonly outcomes = new Map<Transaction, Outcome>();
  readonly wrong: string[];
  readonly proxy: SimulatedSqlProxy;
  acknowledged = 0;
  readonly #time: VirtualTime;
  readonly #random: Random;
  /** The highest-numbered write that was acknowledged to a client. */
  latest: Transaction | undefined;
  /** The last write that the reader on the replicas has seen. */
  #seen: Transaction | undefined;
  #opening = 0;
  #connections = 0;
  #restores = 0;
  /** The last transaction of the latest restore. */
  #restored: Transaction | undefined;

  constructor(context: ClientsContext) {
    const { time, random, agents, isQuiet } = context;
    const up = new Set<SimulatedAgent>();
    const pause = isQuiet ? QUIET_PAUSE : 0;
    this.#time = time;
    this.#random = random;
    this.proxy = new SimulatedSqlProxy(context);
    this.wrong = this.proxy.wrong;
    for (const agent of agents) this.#watch('HAProxy', agent, up);
    this.#repeat(up, this.#write, pause);
    this.#repeat(up, this.#read, 0);
    this.#connect('writes', this.#write, pause);
    this.#connect('primary', this.#read, 0);
    this.#connect('reads', this.#readOnward, REPLICA_PAUSE);
  }

  /** A server that acknowledges after a later one has done so is a second primary. */
  noteAcknowledged({ number, opening }: SimulatedMariadb): void {
    if (opening < this.#opening)
      this.wrong.push(`db-${number} acknowledged a write after the next primary did`);
    this.#opening = Math.max(this.#opening, opening);
  }

  #watch(proxy: string, agent: SimulatedAgent, up: Set<SimulatedAgent>): void {
    const { world } = this.#time;
    let failures = 0;
    const again = (isUp: boolean): void => {
      failures = isUp ? 0 : failures + 1;
      if (isUp) up.add(agent);
      else if (failures >= FALL) up.delete(agent);
      this.#time.after(isUp ? ASKS : ASKS_OTHERS, ask, world);
    };
    const ask = (): void => {
      if (!agent.process.isAlive) return again(false);
      const end = (isUp: boolean): void => {
        if (limit.isOver) return;
        limit.isOver = true;
        again(isUp);
      };
      const limit = this.#time.after(SILENCE, () => end(false), world);
      const answer = (): void => {
        const belongsHere = agent.tell(proxy);
        this.#time.after(1, () => end(belongsHere), world);
      };
      this.#time.after(1, answer, agent.process);
    };
    this.#time.after(ASKS_OTHERS * this.#random.next(), ask, world);
  }

  readonly #write: Act = (server, next) => {
    let made: Transaction | undefined;
    let isOver = false;
    const end = (outcome: Outcome): void => {
      if (isOver) return;
      isOver = true;
      if (made !== undefined) this.outcomes.set(made, outcome);
      if (outcome === 'acknowledged' && made !== undefined) this.note(made);
      next();
    };
    this.#time.after(PATIENCE, () => end('unknown'), this.#time.world);
    server.write((this.#connections += 1), end, (sequence) => (made = { sequence, server: server.number }));
  };

  noteRestore(last: Transaction | undefined): void {
    this.latest = last;
    this.#restored = last;
    this.#restores += 1;
  }

  note(made: Transaction): void {
    this.acknowledged += 1;
    if (made.sequence > (this.latest?.sequence ?? 0)) this.latest = made;
  }

  /** A read must see every write that was acknowledged before it. */
  readonly #read: Act = (server, next, latest) => {
    next();
    if (latest !== undefined && !server.data.has(latest))
      this.wrong.push(
        `db-${server.number} did not show write ${latest.sequence}, which had been acknowledged`,
      );
  };

  /** Nor may it miss what its connection has seen before, unless a failover has discarded that. */
  readonly #readOnward: Act = (server, next, latest) => {
    const { log, committed } = server.data;
    this.#read(server, next, latest);
    if (this.#seen !== undefined && log.includes(this.#seen, committed))
      this.wrong.push(
        `db-${server.number} did not show write ${this.#seen.sequence}, which the reader had seen`,
      );
    this.#seen = log[committed - 1];
  };

  #pause(least: number): number {
    return least + 5 + 40 * this.#random.next();
  }

  /** A simulated Galera cluster writes by itself, so there the proxy only checks where the statement goes. */
  #connect(role: Role, act: Act, pause: number): void {
    this.proxy.connect(
      role,
      () => this.#pause(pause),
      () => {
        const before = this.latest;
        const restores = this.#restores;
        return (server, done) => {
          // After a restore, a statement that has waited must see the restored data. Later writes came after it was sent.
          const latest = restores === this.#restores ? before : this.#restored;
          if (!(server instanceof SimulatedMariadb)) return done();
          this.#time.after(1, () => act(server, done, latest), server.process);
        };
      },
    );
  }

  #repeat(up: ReadonlySet<SimulatedAgent>, act: Act, pause: number): void {
    const { world } = this.#time;
    const next = (): void => void this.#time.after(this.#pause(pause), turn, world);
    const turn = (): void => {
      // A client that is wrongly routed to two servers reaches both over time.
      const agent = [...up][Math.floor(this.#random.next() * up.size)];
      const server = agent?.server;
      if (server?.isAlive !== true || agent === undefined) return next();
      const latest = this.latest;
      let isOver = false;
      const once = (): void => {
        if (isOver) return;
        isOver = true;
        next();
      };
      // The proxy closes connections to a server that is no longer the primary.
      this.#time.after(PATIENCE, once, world);
      this.#time.after(
        1,
        () => {
          if (!isOver && up.has(agent)) act(server, once, latest);
          else once();
        },
        server.process,
      );
    };
    next();
  }
}
