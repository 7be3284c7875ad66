/**
 * `holdfast/session`: in-memory sessions that survive releases and crashes. A session is a JSON value stored under its
 * user's key. Reads return a copy, and only `set`, `update` and `delete` change it. An acknowledged change is on two
 * instances.
 */
import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import type { CarriedSession } from './messages.ts';
import { RequestGuard } from './http/guard.ts';
import { createInstanceServer } from './http/instance-server.ts';
import { SessionInstance, now } from './instance.ts';
import { PeerClient } from './http/peer-client.ts';
import { settingsFrom, type SessionSettings } from './settings.ts';
import { slotOf } from './protocol/slot.ts';
import { WAIT_MS } from './timing.ts';
import { SessionUnavailableError } from './unavailable.ts';
import { formatOf, toText, upgraded, type Format, type SessionOptions } from './value-format.ts';
import { Previews } from './previews.ts';

/** How often a draining instance checks whether it may exit, in ms. */
const LEAVING_MS = 100;
/** The longest time that a draining instance waits while it has the only copy of some session. */
const LAST_MS = 10 * 60_000;
/** After this long without a user request, the routers are assumed to have stopped sending any. */
const QUIET_MS = 500;
/** After this long without a user request, the controller may poll less often. */
const IDLE_MS = 60_000;

/** The session of one user. */
export interface UserSession<Value> {
  readonly user: string;
  get(): Promise<Value | undefined>;
  set(value: Value): Promise<void>;
  update(change: (value: Value | undefined) => Value | undefined): Promise<Value | undefined>;
  delete(): Promise<void>;
}

/** `session` is undefined for a request without a user key. */
export type SessionHandler<Value> = (
  request: IncomingMessage,
  response: ServerResponse,
  session: UserSession<Value> | undefined,
) => unknown;

export type SessionUpgradeHandler<Value> = (
  request: IncomingMessage,
  socket: Duplex,
  arrived: { readonly head: Buffer; readonly session: UserSession<Value> | undefined },
) => void;

/**
 * Creates the session store from the variables that Holdfast sets.
 * @throws UserError if they are invalid
 */
export function sessionsFromEnvironment<Value>(options: SessionOptions<Value> = {}): Sessions<Value> {
  return createSessions(options, settingsFrom(process.env));
}

/**
 * Creates the session store. It takes part in the protocol once `ready` resolves.
 * @throws UserError if the options are invalid
 */
export function createSessions<Value>(
  options: SessionOptions<Value>,
  settings: SessionSettings,
): Sessions<Value> {
  return new Sessions(formatOf(options), settings);
}

export class Sessions<Value> {
  /** Resolves when the controller and other instances can reach this one. */
  readonly ready: Promise<void>;
  readonly #format: Format<Value>;
  readonly #settings: SessionSettings;
  readonly #instance: SessionInstance;
  readonly #guard: RequestGuard;
  readonly #previews: Previews<Sessions<Value>>;
  readonly #server: Server | undefined;

  /** Use `createSessions`. */
  constructor(format: Format<Value>, settings: SessionSettings) {
    this.#format = format;
    this.#settings = settings;
    const { participation, idleMs, key } = settings;
    const { formatVersion } = format;
    const token = participation?.token ?? '';
    this.#instance = new SessionInstance({
      id: participation?.instance ?? 'alone',
      idleMs,
      ...(participation === undefined ? {} : { peers: new PeerClient(token) }),
    });
    const instance = this.#instance;
    this.#guard = new RequestGuard({ instance, key, token, formatVersion });
    this.#previews = new Previews({
      key,
      isElsewhere: (slot) => instance.keeper.access(slot, now()) === 'elsewhere',
      createStore: () => new Sessions(format, { key, idleMs, drainMs: 0 }),
    });
    if (participation === undefined) {
      this.ready = Promise.resolve();
      return;
    }
    const upgrade = (session: CarriedSession): CarriedSession => upgraded(session, format);
    const isIdle = (): boolean => this.#guard.running === 0 && now() - this.#guard.lastAt >= IDLE_MS;
    this.#server = createInstanceServer({ instance, token, formatVersion, upgrade, isIdle });
    // Only the listening server keeps the process alive, and `left` releases that.
    this.#server.on('connection', (socket) => socket.unref());
    this.#server.listen(participation.port, participation.host);
    this.ready = once(this.#server, 'listening').then(() => undefined);
  }

  /** The port of the handoff API, or undefined if it is not listening. */
  get port(): number | undefined {
    return (this.#server?.address() as AddressInfo | null | undefined)?.port;
  }

  /**
   * Wraps a request listener for `createServer`, so that it runs only where and when the user's session is available.
   */
  serve(handler: SessionHandler<Value>): (request: IncomingMessage, response: ServerResponse) => void {
    return (request, response) => {
      const store = this.#previews.admit(request, response) ?? this;
      store.#guard.request(request, response, (user) => handler(request, response, store.#of(user)));
    };
  }

  /** Wraps a listener for the server's `upgrade` event. A WebSocket is closed with 1012 when its session moves. */
  serveUpgrade(
    handler: SessionUpgradeHandler<Value>,
  ): (request: IncomingMessage, socket: Duplex, head: Buffer) => void {
    return (request, socket, head) => {
      const store = this.#previews.admit(request, socket) ?? this;
      store.#guard.upgrade(request, socket, {
        head,
        run: (user) => handler(request, socket, { head, session: store.#of(user) }),
      });
    };
  }

  /** Returns a copy of the session, or undefined if there is none. It waits until pending writes are acknowledged. */
  async get(user: string): Promise<Value | undefined> {
    const scratch = this.#previews.storeOf(user);
    if (scratch !== undefined) return scratch.get(user);
    const { text, ticket } = await this.#at(user, (slot) => {
      const session = this.#read(slot, user);
      const ticket = this.#instance.tickets.next();
      const waits = this.#instance.keeper.await(slot, user, ticket);
      return { text: session, ticket: waits ? ticket : undefined };
    });
    await this.#settled(user, ticket);
    return text === undefined ? undefined : (JSON.parse(text) as Value);
  }

  /** Resolves when the change would survive the crash of one instance. */
  async set(user: string, value: Value): Promise<void> {
    const scratch = this.#previews.storeOf(user);
    if (scratch !== undefined) return scratch.set(user, value);
    const text = toText(value);
    await this.#settled(user, await this.#at(user, (slot) => this.#write(slot, user, text)));
  }

  async delete(user: string): Promise<void> {
    const scratch = this.#previews.storeOf(user);
    if (scratch !== undefined) return scratch.delete(user);
    await this.#settled(user, await this.#at(user, (slot) => this.#write(slot, user, undefined)));
  }

  /**
   * Changes a session atomically.
   * @param change a synchronous function that gets a copy and returns the new value, or undefined to delete the session
   * @returns the new value
   */
  async update(
    user: string,
    change: (value: Value | undefined) => Value | undefined,
  ): Promise<Value | undefined> {
    const scratch = this.#previews.storeOf(user);
    if (scratch !== undefined) return scratch.update(user, change);
    const { result, ticket } = await this.#at(user, (slot) => {
      const before = this.#read(slot, user);
      const result = change(before === undefined ? undefined : (JSON.parse(before) as Value));
      const text = result === undefined ? undefined : toText(result);
      return { result, ticket: this.#write(slot, user, text) };
    });
    await this.#settled(user, ticket);
    return result;
  }

  /**
   * Await this after SIGTERM, before closing the server. It resolves when other instances have all sessions and
   * requests have stopped, or when the drain time is over. It waits longer while this instance has the only copy of a
   * session. The instance keeps serving meanwhile, and afterwards the process exits once the service closes its own
   * server.
   */
  async left(): Promise<void> {
    this.#instance.isLeaving = true;
    const stoppedAt = now();
    const isInTime = (): boolean => {
      const { drainMs } = this.#settings;
      const isLast = this.#server !== undefined && this.#instance.hasOnlyCopy();
      return now() < stoppedAt + (isLast ? Math.max(drainMs, LAST_MS) : drainMs);
    };
    const isNamed = (): boolean => this.#server !== undefined && this.#instance.isNamed();
    const waitWhile = async (isNeeded: () => boolean): Promise<void> => {
      while (isNeeded() && isInTime()) await new Promise((resolve) => setTimeout(resolve, LEAVING_MS));
    };
    const wasNamed = isNamed();
    await waitWhile(isNamed);
    // Routers get a table after the instances do, so only the time without requests since the last table counts.
    const releasedAt = wasNamed ? now() : -Infinity;
    const isQuiet = (): boolean => now() - Math.max(this.#guard.lastAt, releasedAt) >= QUIET_MS;
    await waitWhile(() => isNamed() || this.#guard.running > 0 || !isQuiet());
    const scratch = this.#previews.store;
    if (scratch !== undefined) {
      await waitWhile(() => scratch.#guard.running > 0);
      scratch.#instance.streams.closeWhere(() => true);
    }
    this.#server?.unref();
  }

  /** Leaves the protocol immediately, without a handoff. */
  close(): void {
    this.#server?.close();
    this.#server?.closeAllConnections();
    this.#instance.close();
    this.#guard.close();
    this.#previews.store?.close();
  }

  #of(user: string | undefined): UserSession<Value> | undefined {
    if (user === undefined) return undefined;
    return {
      user,
      get: () => this.get(user),
      set: (value) => this.set(user, value),
      update: (change) => this.update(user, change),
      delete: () => this.delete(user),
    };
  }

  /** Runs `act` as soon as the user's slot is accessible, in the same turn of the event loop as that check. */
  async #at<T extends object | number | undefined>(user: string, act: (slot: number) => T): Promise<T> {
    const slot = slotOf(user);
    const attempt = (): { done: T } | 'elsewhere' | undefined => {
      const access = this.#instance.keeper.access(slot, now());
      if (access === 'elsewhere') return access;
      return access === 'open' ? { done: act(slot) } : undefined;
    };
    const found = attempt() ?? (await this.#instance.waiting.until(slot, attempt));
    if (typeof found === 'object') return found.done;
    throw new SessionUnavailableError(UNAVAILABLE[found]);
  }

  #read(slot: number, user: string): string | undefined {
    const session = this.#instance.keeper.read(slot, user, now());
    if (session === undefined) return undefined;
    const { formatVersion, text } = session;
    if (formatVersion === this.#format.formatVersion) return text;
    if (formatVersion > this.#format.formatVersion)
      throw new SessionUnavailableError('the session was written by a newer version');
    return upgraded({ slot, key: user, text, formatVersion, unused: 0 }, this.#format).text;
  }

  #write(slot: number, user: string, text: string | undefined): number | undefined {
    const { tickets, keeper } = this.#instance;
    const ticket = tickets.next();
    const { formatVersion } = this.#format;
    const waits = keeper.write(slot, user, { text, formatVersion, ticket, now: now() });
    if (waits) this.#instance.due();
    return waits ? ticket : undefined;
  }

  async #settled(user: string, ticket: number | undefined): Promise<void> {
    if (ticket === undefined) return;
    this.#instance.due();
    const end = await this.#instance.tickets.wait(ticket);
    if (end === 'settled') return;
    const second = this.#instance.keeper.held(slotOf(user))?.second?.id ?? 'the backup owner';
    const reason =
      end === 'lost'
        ? 'it has moved to another instance meanwhile'
        : `${second} has not acknowledged it for ${WAIT_MS / 1000} s`;
    throw new SessionUnavailableError(`the outcome of the session write is unknown: ${reason}`, 'unknown');
  }
}

const UNAVAILABLE = {
  elsewhere: 'the session is at another instance',
  late: 'the session could not be reached in time',
  full: 'too many requests are waiting for their sessions',
} as const;
