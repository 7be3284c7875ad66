/** Protects the users of a running HAProxy from failing instances and from crowds, on a machine and in a router pod. */
import type { RuntimeSocket } from '@holdfast/base/haproxy';
import { dispensableEntries } from '../config/ended-sessions.ts';
import { findOutliers, type OutlierState } from '../outliers.ts';
import { describeFailing, type RouterReport } from '../router-report.ts';
import { dropVisitorsUntil, type TableScan } from './crowded-tables.ts';
import type { ObservedRouter } from './haproxy-router.ts';
import { limitWarnings } from './limit-warnings.ts';
import { connectionUse, sessionTables } from './runtime-replies.ts';

export class TrafficGuard {
  readonly #socket: RuntimeSocket;
  readonly #clock: () => number;
  readonly #scans = new Map<string, TableScan>();
  #outliers: ReadonlyMap<string, OutlierState> = new Map();

  /** @param clock returns ms on a monotonic clock */
  constructor(socket: RuntimeSocket, clock = (): number => performance.now()) {
    this.#socket = socket;
    this.#clock = clock;
  }

  /**
   * Acts on a fresh observation. Call it every second or two.
   * @throws RouterUnreachable
   */
  async look(observed: ObservedRouter, signal?: AbortSignal): Promise<RouterReport> {
    const failing = await this.#eject(observed, signal);
    const reply = await this.#socket.ask('show info; show table', signal);
    const tables = await this.#makeRoom(sessionTables(reply), signal);
    return { failing, warnings: limitWarnings(connectionUse(reply), tables) };
  }

  /** Takes the ejected instances back, for when nothing will look any more. */
  async release(observe: () => Promise<ObservedRouter>): Promise<void> {
    if (this.#outliers.values().every(({ suspects }) => suspects.size === 0)) return;
    this.#outliers = new Map();
    await this.#eject(await observe());
  }

  async #eject({ backends }: ObservedRouter, signal?: AbortSignal): Promise<RouterReport['failing']> {
    const found = Object.entries(backends).map(([service, backend]) => ({
      service,
      ...findOutliers(this.#outliers.get(service), backend, this.#clock()),
    }));
    this.#outliers = new Map(found.map(({ service, state }) => [service, state]));
    // The reply is ignored, because a server may have been removed since the observation.
    for (const { service, weights } of found)
      for (const [name, weight] of weights)
        await this.#socket.ask(`set weight ${service}/${name} ${weight}`, signal);
    const failing = found.flatMap((one) => one.failing);
    return Object.fromEntries(
      failing.map(({ instance, isEjected }) => [instance, describeFailing(isEjected)]),
    );
  }

  /** Drops the visitors of crowded stick tables, and returns the tables as they are afterwards. */
  async #makeRoom(tables: Tables, signal?: AbortSignal): Promise<Tables> {
    const now = Date.now();
    const after: Tables = [];
    for (const table of tables) {
      const until = dropVisitorsUntil(table, this.#scans.get(table.name), now);
      if (until === undefined) {
        after.push(table);
        continue;
      }
      const reply = await this.#socket.ask(
        `clear table ${table.name} ${dispensableEntries(until)}; show table`,
        signal,
      );
      const { used } = sessionTables(reply).findLast(({ name }) => name === table.name) ?? table;
      this.#scans.set(table.name, { at: now, left: used });
      after.push({ ...table, used });
    }
    return after;
  }
}

type Tables = ReturnType<typeof sessionTables>;
