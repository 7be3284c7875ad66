/** Runs a member's event scheduler while it is the primary, and keeps its events' status in step with the others' (see event-plan.ts). */
import { messageOf, sleep, untilTick } from '@holdfast/base';
import { isFatal, type ServerSession } from '@holdfast/mariadb';
import type { TaskDependencies } from '../cluster/task-dependencies.ts';
import { eventName, statusOf, unknownStatusWarning, type StoredEvent } from './event-plan.ts';
import { keepLocal, readEvents, reloadEvent, resetOriginators, writeStatus } from './event-sql.ts';
import { isFenced } from '../site/fence.ts';

/** All values are in ms. */
const TIMING = {
  /** How often the member's role is compared with the scheduler's state, which takes no query. */
  role: 100,
  /** How often the events are read. */
  events: 1_000,
  /** Events are scheduled by the second, so a new primary waits this long in order not to repeat its predecessor's last run. */
  handOver: 1_000,
  /** An event's status may be unknown for this long before it is reported. */
  unknown: 5_000,
} as const;

export interface EventKeeperDependencies extends TaskDependencies {
  readonly database: string;
  readonly isRunning: () => boolean;
  /** No events run while a site's fence is closed. */
  readonly hasFence?: boolean | undefined;
  /** None run during maintenance either. Its end is no promotion, because no other server has run any meanwhile. */
  readonly isHeld: () => boolean;
  readonly isPrimary: () => boolean;
  readonly isResting: () => boolean;
  /** Returns whether no other server can still run events. */
  readonly mayStart: () => Promise<boolean>;
  readonly peerEvents: () => Promise<readonly StoredEvent[]>;
  /** A monotonic clock, in ms. */
  readonly clock: () => number;
}

export class EventKeeper {
  readonly #deps: EventKeeperDependencies;
  #session: ServerSession | undefined;
  #primarySince: number | undefined;
  #readDue = -Infinity;
  /** When each event with an unknown status was first seen so. */
  #unknown = new Map<string, number>();
  /** The events whose new status the scheduler has yet to load. */
  readonly #unloaded = new Map<string, StoredEvent>();
  #hasEvents = true;
  #lastFailure: string | undefined;
  /** The scheduler may be running. */
  isScheduling = false;

  constructor(deps: EventKeeperDependencies) {
    this.#deps = deps;
  }

  get warnings(): string[] {
    const { isPrimary, clock } = this.#deps;
    const lasting = [...this.#unknown].filter(([, since]) => clock() - since > TIMING.unknown);
    return isPrimary() ? lasting.map(([name]) => unknownStatusWarning(name)) : [];
  }

  /** Reads the events for another member. */
  async read(): Promise<StoredEvent[]> {
    const session = await this.#deps.connect();
    return readEvents(session).finally(() => session.close());
  }

  /** Runs until the signal is aborted, and never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#reconcile().catch((error: unknown) => this.#failed(error));
      // Without events, it makes no difference how soon the scheduler follows the role.
      const pause = this.#deps.isResting() && !this.#hasEvents ? TIMING.events : TIMING.role;
      await sleep(untilTick(pause, this.#deps.clock()), signal);
    }
    this.#disconnect();
  }

  async #reconcile(): Promise<void> {
    const { isRunning, isPrimary, clock } = this.#deps;
    if (!isPrimary()) this.#primarySince = undefined;
    if (!isRunning()) {
      this.isScheduling = false;
      return this.#disconnect();
    }
    const hasRoleChanged = isPrimary() ? this.#primarySince === undefined : this.isScheduling;
    if (!hasRoleChanged && clock() < this.#readDue) return;
    this.#readDue = clock() + untilTick(TIMING.events, clock()) - TIMING.role / 2;
    const session = await this.#connect();
    if (session !== undefined) await this.#update(session);
  }

  async #update(session: ServerSession): Promise<void> {
    const { isPrimary, clock } = this.#deps;
    if (this.#deps.hasFence === true && !(await this.#followFence(session)))
      return this.#copyStatuses(session);
    if (!this.#maySchedule() && this.isScheduling) await this.#switch(session, false);
    if (isPrimary() && this.#primarySince === undefined) await this.#onPromoted(session);
    await this.#copyStatuses(session);
    if (this.isScheduling) await this.#load(session);
    else if (clock() - (this.#primarySince ?? Infinity) >= TIMING.handOver) await this.#start(session);
    this.#lastFailure = undefined;
  }

  /** Closing the fence stops the scheduler, and opening it counts as a promotion. Returns whether it is open. */
  async #followFence(session: ServerSession): Promise<boolean> {
    this.isScheduling = (await session.text('@@event_scheduler')) === 'ON';
    if (!(await isFenced(session))) return true;
    if (this.isScheduling) await this.#switch(session, false);
    this.#primarySince = undefined;
    return false;
  }

  /** Returns undefined while the server is starting. */
  async #connect(): Promise<ServerSession | undefined> {
    const { connect, topology } = this.#deps;
    if (this.#session !== undefined) return this.#session;
    const session = await connect().catch(() => undefined);
    this.#session = session;
    if (session === undefined) return undefined;
    await keepLocal(session, topology() === 'galera');
    this.isScheduling = (await session.text('@@event_scheduler')) === 'ON';
    return session;
  }

  /** Only the server that ran a one-time event stores that it did, so this one would run it again. */
  async #onPromoted(session: ServerSession): Promise<void> {
    const { database, clock } = this.#deps;
    for (const event of await readEvents(session)) {
      if (!event.isOver || event.status !== 'ENABLED') continue;
      await writeStatus(session, { ...event, status: 'DISABLED' });
      this.#unloaded.set(eventName(event, database), event);
    }
    this.#primarySince = clock();
  }

  async #copyStatuses(session: ServerSession): Promise<void> {
    const { database, peerEvents, topology, clock } = this.#deps;
    const events = await readEvents(session);
    this.#hasEvents = events.length > 0;
    const replicated = events.filter(({ status }) => status === 'SLAVESIDE_DISABLED');
    const elsewhere = replicated.length === 0 ? [] : await peerEvents();
    const unknown = new Map<string, number>();
    for (const event of replicated) {
      const status = statusOf(event, elsewhere);
      const name = eventName(event, database);
      if (status === undefined) unknown.set(name, this.#unknown.get(name) ?? clock());
      else await writeStatus(session, { ...event, status });
      if (status === 'ENABLED') this.#unloaded.set(name, event);
    }
    this.#unknown = unknown;
    if (events.length > 0 && topology() === 'replication') await resetOriginators(session);
  }

  #maySchedule(): boolean {
    return this.#deps.isPrimary() && !this.#deps.isHeld();
  }

  async #start(session: ServerSession): Promise<void> {
    if (!this.#maySchedule() || !(await this.#deps.mayStart())) return;
    await this.#load(session);
    if (this.#maySchedule()) await this.#switch(session, true);
  }

  async #load(session: ServerSession): Promise<void> {
    for (const [name, event] of this.#unloaded) {
      await reloadEvent(session, event);
      this.#unloaded.delete(name);
    }
  }

  async #switch(session: ServerSession, isOn: boolean): Promise<void> {
    // Until the statement has returned, the scheduler may be in either state.
    this.isScheduling = true;
    await session.run(`SET GLOBAL event_scheduler = ${isOn ? 'ON' : 'OFF'}`);
    this.isScheduling = isOn;
  }

  #failed(error: unknown): void {
    this.#disconnect();
    const failure = messageOf(error);
    // A lost connection is a failure of the server, which the member reports.
    if (!isFatal(error) && failure !== this.#lastFailure)
      this.#deps.log(`can't update its events: ${failure}`, 'warn');
    this.#lastFailure = failure;
  }

  #disconnect(): void {
    this.#session?.close();
    this.#session = undefined;
  }
}
