/**
 * Clients of the write address, each behind a proxy that health-checks the agents as HAProxy does. They verify what
 * they observe.
 */
import { checkTimeout, FALL } from '../../../src/database/cluster/proxy-config.ts';
import { DEFAULT_TIMEOUT } from '../../../src/database/cluster/timeouts.ts';
import type { Random } from '../../support/random.ts';
import type { SimulatedAgent } from './simulated-agent.ts';
import type { Transaction } from './simulated-data.ts';
import type { Outcome, SimulatedMariadb } from './simulated-mariadb.ts';
import type { VirtualTime } from '../../simulation/virtual-time.ts';

/** The health check intervals for the primary and for other members, and the check timeout, in ms. */
const ASKS = 200;
const ASKS_OTHERS = 50;
const SILENCE = checkTimeout(DEFAULT_TIMEOUT);
/** How long a client waits for a response, in ms. */
const PATIENCE = 2_000;
/** A writer with this many ms between its writes lets the members rest. */
const QUIET_PAUSE = 900;

export class SimulatedClients {
  /** The outcome that the clients saw for each write. */
  readonly outcomes = new Map<Transaction, Outcome>();
  readonly wrong: string[] = [];
  acknowledged = 0;
  readonly #time: VirtualTime;
  readonly #random: Random;
  /** The highest-numbered write that was acknowledged to a client. */
  latest: Transaction | undefined;
  #opening = 0;
  #connections = 0;

  constructor(
    {
      time,
      random,
      isQuiet,
    }: { readonly time: VirtualTime; readonly random: Random; readonly isQuiet: boolean },
    agents: readonly SimulatedAgent[],
    proxies: number,
  ) {
    this.#time = time;
    this.#random = random;
    for (let number = 1; number <= proxies; number += 1) {
      const up = new Set<SimulatedAgent>();
      for (const agent of agents) this.#watch(`proxy ${number}`, agent, up);
      this.#write(up, isQuiet ? QUIET_PAUSE : 0);
      this.#read(up);
    }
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

  /** Writes sequentially, with a pause in between. */
  #write(up: ReadonlySet<SimulatedAgent>, pause: number): void {
    this.#repeat(up, (server, next) => {
      let made: Transaction | undefined;
      let isOver = false;
      const end = (outcome: Outcome): void => {
        if (isOver) return;
        isOver = true;
        if (made !== undefined) this.outcomes.set(made, outcome);
        if (outcome === 'acknowledged' && made !== undefined) this.note(made);
        this.#time.after(pause, next, this.#time.world);
      };
      this.#time.after(PATIENCE, () => end('unknown'), this.#time.world);
      server.write((this.#connections += 1), end, (sequence) => (made = { sequence, server: server.number }));
    });
  }

  note(made: Transaction): void {
    this.acknowledged += 1;
    if (made.sequence > (this.latest?.sequence ?? 0)) this.latest = made;
  }

  /** A read must see every write that was acknowledged before it. */
  #read(up: ReadonlySet<SimulatedAgent>): void {
    this.#repeat(up, (server, next, latest) => {
      next();
      if (latest !== undefined && !server.data.has(latest))
        this.wrong.push(
          `db-${server.number} did not show write ${latest.sequence}, which had been acknowledged`,
        );
    });
  }

  #repeat(
    up: ReadonlySet<SimulatedAgent>,
    act: (server: SimulatedMariadb, next: () => void, latest: Transaction | undefined) => void,
  ): void {
    const { world } = this.#time;
    const next = (): void => void this.#time.after(5 + 40 * this.#random.next(), turn, world);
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
