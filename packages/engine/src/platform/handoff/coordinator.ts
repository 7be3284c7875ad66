/**
 * Moves slots between the instances of a service with handoff, on either platform. It sends requests to the instances,
 * and the platform stores the owner tables.
 *
 * Invariants: a table is sent to the instances only after it is stored, and the tables of one service are sent in
 * order.
 */
import { setImmediate } from 'node:timers/promises';
import { OperationError, sleep } from '@holdfast/base';
import {
  requestHandoff,
  sendTable,
  tableAfterHandoff,
  toWireTable,
  type HandoffStep,
  type ReplicatedTable,
} from '@holdfast/router/handoff';
import { TableEncodings } from '@holdfast/sessions/protocol';
import type { HandoffActivity } from '../observation.ts';
import { PostponedSlots } from './postponed-slots.ts';
import { LatestOnly } from './latest-only.ts';

/** How long a step waits for the instances that it does not involve to acknowledge a table, in ms. */
const BROADCAST_WAIT_MS = 250;

/**
 * The shortest interval between two router updates, in ms. The router may skip tables, because a slot's previous owner
 * forwards requests until it catches up.
 */
const ROUTER_PAUSE_MS = 100;

/** The router gets a table this many ms after the instances, or as soon as they have acknowledged it. */
const ROUTER_AFTER_MS = 50;

/** The longest pause between two batches, in ms. A batch that takes longer was mostly waiting, not using CPU. */
const MAX_BATCH_PAUSE_MS = 250;

/** A table together with its wire and storage encodings, which are slow to compute. */
export interface PreEncodedTable {
  readonly table: ReplicatedTable;
  readonly encodings: TableEncodings;
  /** The platform's storage encoding. */
  readonly stored: object | undefined;
}

/** What the coordinator needs from the platform. */
export interface HandoffPlatform {
  /**
   * Returns the token of a service's instances.
   * @throws OperationError when there is none
   */
  token(service: string): Promise<string>;
  /** Returns the handoff URLs of a service's instances. */
  urls(service: string): readonly string[];
  /** Encodes a table for storage. A platform provides it if encoding is slow enough to do ahead of time. */
  storedForm?(table: ReplicatedTable): object;
  /** Pushes the active table to the router. A platform whose routers watch the tables themselves omits it. */
  follow?(table: ReplicatedTable): Promise<void>;
}

/**
 * Stores a table and so makes it active.
 * @throws when the table that it was derived from is no longer the active one
 */
export type StoreTable = (table: PreEncodedTable) => Promise<void>;

interface ActiveHandoff {
  /** The run id of the source instance. */
  readonly from: string;
  /** The draining instances that the planner knew of when it chose this handoff. */
  readonly leaving: ReadonlySet<string>;
  /** Stops the handoff after the current batch. */
  readonly end: AbortController;
}

/**
 * Sends a table to all instances in parallel. Requests are blocked until the two instances of a handoff have it, and
 * also until their backup owners do, which need the table to acknowledge writes. Resolves when all of `needed` have
 * responded, and the others have responded or timed out.
 */
export async function broadcastTable(
  needed: readonly string[],
  others: readonly string[],
  tell: (url: string) => Promise<void>,
): Promise<void> {
  const enough = new AbortController();
  const all = needed.map(tell);
  const rest = Promise.all(others.map(tell));
  const patience = sleep(BROADCAST_WAIT_MS, enough.signal);
  await Promise.all([...all, Promise.race([rest, patience])]);
  enough.abort();
}

/**
 * Pauses between batches to leave CPU for requests. Moving slots slows down all users, not only those whose slots move.
 */
async function pauseBetweenBatches(ms: number, end: AbortSignal): Promise<void> {
  await sleep(Math.min(ms, MAX_BATCH_PAUSE_MS), end);
}

export class HandoffCoordinator {
  readonly #platform: HandoffPlatform;
  /** The handoff in progress, by service. */
  readonly #busy = new Map<string, ActiveHandoff>();
  /** The number of tables being sent, by service. */
  readonly #publishing = new Map<string, number>();
  /** The run ids of the draining instances at the last observation, by service. */
  readonly #leaving = new Map<string, ReadonlySet<string>>();
  readonly #postponed = new PostponedSlots();
  readonly #sendQueues = new Map<string, Promise<void>>();
  readonly #router: LatestOnly<ReplicatedTable>;

  constructor(platform: HandoffPlatform) {
    this.#platform = platform;
    const follow = (table: ReplicatedTable): Promise<void> => platform.follow?.(table) ?? Promise.resolve();
    this.#router = new LatestOnly(follow, ROUTER_PAUSE_MS);
  }

  activity(service: string): HandoffActivity {
    return {
      isBusy: this.#busy.has(service),
      isPublishing: this.#publishing.has(service) || this.#router.isBusy(service),
      postponed: this.#postponed.of(service),
    };
  }

  /**
   * Sends a table to one instance.
   * @throws OperationError when the instance does not accept it
   */
  async tell(table: ReplicatedTable, url: string): Promise<void> {
    await sendTable(url, await this.#platform.token(table.service), new TableEncodings(toWireTable(table)));
  }

  /** Stops the service's handoff after the current batch, for example because an instance was lost. */
  interrupt(service: string): void {
    this.#busy.get(service)?.end.abort();
  }

  /**
   * Stops a handoff from an instance that is staying when another one starts draining, so that the latter goes first.
   * A handoff that was planned after that continues, because it replaces the replicas that the draining instance holds.
   * @param leaving the run ids of draining instances that are still in the table
   */
  giveWay(service: string, leaving: ReadonlySet<string>): void {
    const busy = this.#busy.get(service);
    this.#leaving.set(service, leaving);
    if (busy === undefined || leaving.has(busy.from)) return;
    if ([...leaving].some((one) => !busy.leaving.has(one))) busy.end.abort();
  }

  /**
   * Stores a table that is not the result of a handoff.
   * @returns once the table is stored, a function that updates the router and waits until the router and the instances
   * have the table
   */
  async publish(table: ReplicatedTable, store: StoreTable): Promise<() => Promise<void>> {
    const delivered = await this.#publish(this.#encode(table), store, []);
    return async () => {
      // Encoding the table for the router is slow and users are waiting for the instances, so the instances go first.
      // An instance that hangs delays the router only briefly.
      const isDelivered = delivered();
      await Promise.race([isDelivered, sleep(ROUTER_AFTER_MS)]);
      await Promise.all([isDelivered, this.#router.take(table.service, table)]);
    };
  }

  /**
   * Moves slots in batches with a pause in between, and publishes a table after each batch.
   * @param active the table that the order was planned from
   * @throws OperationError when no slot was moved; the next table unfreezes the slots that were frozen
   */
  async handOff(order: HandoffStep, active: ReplicatedTable, store: StoreTable): Promise<void> {
    const { service, slots, atATime, from } = order;
    if (this.#busy.has(service)) throw new OperationError(`${service} already has a handoff in progress`);
    const end = new AbortController();
    this.#busy.set(service, {
      from: from.incarnation,
      leaving: this.#leaving.get(service) ?? new Set(),
      end,
    });
    try {
      let table = active;
      for (let at = 0; at < slots.length && !end.signal.aborted; at += atATime) {
        const some = { ...order, epoch: table.epoch + 1, slots: slots.slice(at, at + atATime) };
        const began = performance.now();
        table = await this.#handOffBatch(some, table, store);
        if (at + atATime < slots.length) await pauseBetweenBatches(performance.now() - began, end.signal);
      }
    } finally {
      this.#busy.delete(service);
    }
  }

  async #handOffBatch(
    order: HandoffStep,
    active: ReplicatedTable,
    store: StoreTable,
  ): Promise<ReplicatedTable> {
    const next = await this.#moveBatch(order, active);
    await (
      await this.#publish(next, store, [order.to.url, order.from.url])
    )();
    // If this fails, the next reconciliation sees that the router is behind.
    void this.#router.take(order.service, next.table).catch(() => undefined);
    return next.table;
  }

  async #moveBatch(order: HandoffStep, active: ReplicatedTable): Promise<PreEncodedTable> {
    const { service, from, to } = order;
    const token = await this.#platform.token(service);
    // Requests for these slots are blocked from here on, so the most likely next table is computed while the instances
    // work.
    const [slots, expected] = await Promise.all([
      requestHandoff(from.url, token, order),
      setImmediate().then(() => this.#encode(tableAfterHandoff(active, order, order.slots))),
    ]);
    this.#postponed.note(service, order.slots, slots);
    if (slots.length === 0) throw new OperationError(`${from.id} could not hand off any slot to ${to.id}`);
    return slots.length === order.slots.length
      ? expected
      : this.#encode(tableAfterHandoff(active, order, slots));
  }

  #encode(table: ReplicatedTable): PreEncodedTable {
    const encodings = new TableEncodings(toWireTable(table));
    encodings.prepare();
    return { table, encodings, stored: this.#platform.storedForm?.(table) };
  }

  async #publish(
    table: PreEncodedTable,
    store: StoreTable,
    first: readonly string[],
  ): Promise<() => Promise<void>> {
    const { service } = table.table;
    this.#publishing.set(service, (this.#publishing.get(service) ?? 0) + 1);
    const over = (): void => {
      const left = (this.#publishing.get(service) ?? 1) - 1;
      if (left === 0) this.#publishing.delete(service);
      else this.#publishing.set(service, left);
    };
    try {
      await store(table);
    } catch (error) {
      over();
      throw error;
    }
    const delivered = this.#enqueue(service, () => this.#sendToAll(table, first)).finally(over);
    return () => delivered;
  }

  /** Ignores failures. An instance that misses the table gets it again as soon as it reports an older epoch. */
  async #sendToAll(
    { table: { service }, encodings }: PreEncodedTable,
    first: readonly string[],
  ): Promise<void> {
    const token = await this.#platform.token(service);
    const tell = (url: string): Promise<void> => sendTable(url, token, encodings).catch(() => undefined);
    const others = this.#platform.urls(service).filter((url) => !first.includes(url));
    await broadcastTable(first, others, tell);
  }

  async #enqueue(service: string, work: () => Promise<void>): Promise<void> {
    const done = (this.#sendQueues.get(service) ?? Promise.resolve()).then(work);
    this.#sendQueues.set(
      service,
      done.catch(() => undefined),
    );
    await done;
  }
}
