/** Answers the real read barrier's questions from simulated servers. */
import { includesPosition, type BarrierServers, type Route } from '@holdfast/sql-proxy/testing';
import type { SimulatedProcess, VirtualTime } from '@holdfast/testing/virtual-time';
import { positionOf } from './simulated-data.ts';
import { SimulatedMariadb } from './simulated-mariadb.ts';

/** All values are in ms. */
const TIMING = { latency: 1, poll: 20, wait: 1_000, timeout: 10_000 } as const;

export class SimulatedBarrierServers implements BarrierServers {
  readonly #time: VirtualTime;
  readonly #proxy: SimulatedProcess;
  readonly #serverAt: (route: Route) => object | undefined;
  readonly #open = new Map<() => void, Route>();

  constructor(time: VirtualTime, proxy: SimulatedProcess, serverAt: (route: Route) => object | undefined) {
    this.#time = time;
    this.#proxy = proxy;
    this.#serverAt = serverAt;
  }

  isGalera(route: Route): Promise<boolean> {
    return Promise.resolve(!(this.#serverAt(route) instanceof SimulatedMariadb));
  }

  position(primary: Route): Promise<string> {
    return this.#ask(primary, ({ data }) => positionOf(data.log.at(-1)));
  }

  /** A simulated Galera cluster has no rows to read. */
  catchUp(route: Route, position: string): Promise<boolean> {
    if (!(this.#serverAt(route) instanceof SimulatedMariadb)) return Promise.resolve(true);
    const end = this.#time.now + TIMING.wait;
    return this.#ask(route, ({ data }) => {
      if (includesPosition(positionOf(data.log[data.committed - 1]), position)) return true;
      return this.#time.now < end ? undefined : false;
    });
  }

  settle(primary: Route): Promise<boolean> {
    if (!(this.#serverAt(primary) instanceof SimulatedMariadb)) return Promise.resolve(true);
    const end = this.#time.now + TIMING.wait;
    let logged: number | undefined;
    return this.#ask(primary, ({ data }) => {
      logged ??= data.log.length;
      if (data.committed >= logged) return true;
      return this.#time.now < end ? undefined : false;
    });
  }

  abandon(route: Route): void {
    for (const [fail, asked] of this.#open) if (asked === route) fail();
  }

  /** @param answer runs on the server until it gives a result */
  #ask<T>(route: Route, answer: (server: SimulatedMariadb) => T | undefined): Promise<T> {
    const server = this.#serverAt(route);
    if (!(server instanceof SimulatedMariadb) || !server.isAlive) return Promise.reject(new Error('refused'));
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const end = (settle: () => void): void => {
      this.#open.delete(fail);
      server.onExit.delete(fail);
      limit.isOver = true;
      this.#time.after(TIMING.latency, settle, this.#proxy);
    };
    const fail = (): void => end(() => reject(new Error('lost')));
    const limit = this.#time.after(TIMING.timeout, fail, this.#proxy);
    const run = (): void => {
      if (!this.#open.has(fail)) return;
      const result = answer(server);
      if (result === undefined) this.#time.after(TIMING.poll, run, server.process);
      else end(() => resolve(result));
    };
    this.#open.set(fail, route);
    server.onExit.add(fail);
    this.#time.after(TIMING.latency, run, server.process);
    return promise;
  }
}
