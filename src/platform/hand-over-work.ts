/**
 * How tables and slots of services that hand sessions over are brought about, wherever these run: the instances are
 * asked and told, the place keeps the tables. What always holds: a table is told only after it is stored, and the tables
 * of one service one after the other.
 */
import { setImmediate } from 'node:timers/promises';
import { OperationError } from '../base/errors.ts';
import { sleep } from '../base/sleep.ts';
import { toldTable, type CopiedTable } from '../routing/hand-over/copied-table.ts';
import { afterHandOver } from '../routing/hand-over/after-hand-over.ts';
import type { HandOver } from '../routing/hand-over/next-change.ts';
import { askHandOver, tellTable } from '../routing/hand-over/participant-client.ts';
import { ToldTexts } from '../protocol/told-texts.ts';
import { LatestOnly } from '../base/latest-only.ts';
import type { HandOverActivity } from './observation.ts';
import { PostponedSlots } from './postponed-slots.ts';

/** How long everybody may take to be told a table; ms. */
const TELL_PATIENCE_MS = 250;

/** A router need not follow each of many tables: until it does, whoever owned a slot before forwards; ms between two. */
const ROUTER_PAUSE_MS = 100;

/** The instances are told so long before the router, unless they have taken the table sooner; ms. */
const ROUTER_AFTER_MS = 50;

/** Where a step takes long, most of it is no work of the processors'; ms. */
const LONGEST_REST_MS = 250;

/** A table with the forms that it is told and stored in: made once, since that takes a while. */
export interface FormedTable {
  readonly table: CopiedTable;
  readonly told: ToldTexts;
  /** As the place wants it. */
  readonly stored: object | undefined;
}

/** What the work needs of the place where the instances are. */
export interface HandOverPlace {
  /** The token of a service's instances. @throws OperationError when there is none */
  token(service: string): Promise<string>;
  /** Where the instances of a service speak the protocol. */
  urls(service: string): readonly string[];
  /** The form in which a table is stored, where it takes a while to make. */
  storedForm?(table: CopiedTable): object;
  /** Has the router work by a table that is in force, unless it does so by itself. */
  follow?(table: CopiedTable): Promise<void>;
}

/** Puts a table in force. @throws when another one than it was made from is in force by now */
export type StoreTable = (table: FormedTable) => Promise<void>;

/** What is under way for a service. */
interface Busy {
  /** Incarnation of whoever gives. */
  readonly from: string;
  /** Ends it with the slots that are on their way. */
  readonly end: AbortController;
}

/**
 * Tells all at once: users wait for those a hand-over is about, and for the answers of their second owners, who have to know
 * the table for that. Resolves when `needed` are told, and the others are or have had some time.
 */
export async function tellEverybody(
  needed: readonly string[],
  others: readonly string[],
  tell: (url: string) => Promise<void>,
): Promise<void> {
  const enough = new AbortController();
  const all = needed.map(tell);
  const rest = Promise.all(others.map(tell));
  const patience = sleep(TELL_PATIENCE_MS, enough.signal);
  await Promise.all([...all, Promise.race([rest, patience])]);
  enough.abort();
}

/** The processors are for those who serve: all users are slower while slots move, not only those who wait for theirs. */
async function rest(ms: number, end: AbortSignal): Promise<void> {
  await sleep(Math.min(ms, LONGEST_REST_MS), end);
}

export class HandOverWork {
  readonly #place: HandOverPlace;
  /** By service. */
  readonly #busy = new Map<string, Busy>();
  /** By service: how many tables are being told. */
  readonly #publishing = new Map<string, number>();
  readonly #postponed = new PostponedSlots();
  readonly #turns = new Map<string, Promise<void>>();
  readonly #router: LatestOnly<CopiedTable>;

  constructor(place: HandOverPlace) {
    this.#place = place;
    const follow = (table: CopiedTable): Promise<void> => place.follow?.(table) ?? Promise.resolve();
    this.#router = new LatestOnly(follow, ROUTER_PAUSE_MS);
  }

  activity(service: string): HandOverActivity {
    return {
      isBusy: this.#busy.has(service),
      isPublishing: this.#publishing.has(service) || this.#router.isAtWork(service),
      postponed: this.#postponed.of(service),
    };
  }

  /** Tells one instance a table. @throws OperationError when it does not take it */
  async tell(table: CopiedTable, url: string): Promise<void> {
    await tellTable(url, await this.#place.token(table.service), new ToldTexts(toldTable(table)));
  }

  /** Somebody is lost: a hand-over that is under way ends with the slots that are on their way. */
  interrupt(service: string): void {
    this.#busy.get(service)?.end.abort();
  }

  /** Whoever leaves comes first: what somebody else gives has time. @param leaving incarnations of those that still have something */
  giveWay(service: string, leaving: ReadonlySet<string>): void {
    const busy = this.#busy.get(service);
    if (busy !== undefined && leaving.size > 0 && !leaving.has(busy.from)) busy.end.abort();
  }

  /**
   * Stores a table that no hand-over has led to.
   * @returns once it is stored, how to have the router follow it and to wait until that and the instances know it
   */
  async publish(table: CopiedTable, store: StoreTable): Promise<() => Promise<void>> {
    const told = await this.#publish(this.#formed(table), store, []);
    return async () => {
      // What the router is told takes a while to make, and users wait for the instances; not for one that stands still.
      const isTold = told();
      await Promise.race([isTold, sleep(ROUTER_AFTER_MS)]);
      await Promise.all([isTold, this.#router.take(table.service, table)]);
    };
  }

  /**
   * Has slots moved, some at a time with a rest after each, and puts the tables that follow in force.
   * @param inForce the table that the order was made from
   * @throws OperationError when nothing was handed over; what was frozen for it is called off by the next table
   */
  async handOver(order: HandOver, inForce: CopiedTable, store: StoreTable): Promise<void> {
    const { service, slots, atATime, from } = order;
    if (this.#busy.has(service)) throw new OperationError(`${service} hands slots over already`);
    const end = new AbortController();
    this.#busy.set(service, { from: from.incarnation, end });
    try {
      let table = inForce;
      for (let at = 0; at < slots.length && !end.signal.aborted; at += atATime) {
        const some = { ...order, epoch: table.epoch + 1, slots: slots.slice(at, at + atATime) };
        const began = performance.now();
        table = await this.#handOver(some, table, store);
        if (at + atATime < slots.length) await rest(performance.now() - began, end.signal);
      }
    } finally {
      this.#busy.delete(service);
    }
  }

  async #handOver(order: HandOver, inForce: CopiedTable, store: StoreTable): Promise<CopiedTable> {
    const next = await this.#moved(order, inForce);
    await (
      await this.#publish(next, store, [order.to.url, order.from.url])
    )();
    // What fails is seen by the next round: the router is behind.
    void this.#router.take(order.service, next.table).catch(() => undefined);
    return next.table;
  }

  async #moved(order: HandOver, inForce: CopiedTable): Promise<FormedTable> {
    const { service, from, to } = order;
    // Users wait from now on: while the instances are at work, the table is made that will mostly follow.
    const [slots, expected] = await Promise.all([
      askHandOver(from.url, await this.#place.token(service), order),
      setImmediate().then(() => this.#formed(afterHandOver(inForce, order, order.slots))),
    ]);
    this.#postponed.note(service, order.slots, slots);
    if (slots.length === 0) throw new OperationError(`${from.id} could give nothing to ${to.id}`);
    return slots.length === order.slots.length
      ? expected
      : this.#formed(afterHandOver(inForce, order, slots));
  }

  #formed(table: CopiedTable): FormedTable {
    const told = new ToldTexts(toldTable(table));
    told.prepare();
    return { table, told, stored: this.#place.storedForm?.(table) };
  }

  async #publish(
    table: FormedTable,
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
    const told = this.#inTurn(service, () => this.#tellAll(table, first)).finally(over);
    return () => told;
  }

  /** Whoever does not take it now is told again as soon as it says that it knows an older one. */
  async #tellAll({ table: { service }, told }: FormedTable, first: readonly string[]): Promise<void> {
    const token = await this.#place.token(service);
    const tell = (url: string): Promise<void> => tellTable(url, token, told).catch(() => undefined);
    const others = this.#place.urls(service).filter((url) => !first.includes(url));
    await tellEverybody(first, others, tell);
  }

  async #inTurn(service: string, work: () => Promise<void>): Promise<void> {
    const done = (this.#turns.get(service) ?? Promise.resolve()).then(work);
    this.#turns.set(
      service,
      done.catch(() => undefined),
    );
    await done;
  }
}
