/**
 * The middleware around a service's handler. It runs a user's request only on the slot's owner, holds it while the slot
 * is frozen, and lets the response out only while this instance has the serving lease.
 */
import { Agent, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { UserKey } from '../protocol/options.ts';
import { requestKey, type RequestKey } from '../protocol/request-key.ts';
import { now, type SessionInstance } from '../instance.ts';
import type { Admission, RunningRequest } from '../state/admission.ts';
import {
  refuseUpgrade,
  respondUnavailable,
  respondWithText,
  SessionUnavailableError,
} from '../unavailable.ts';
import type { WaitFailure } from '../waiting-room.ts';
import { DeadPeerDetector } from './dead-peers.ts';
import {
  AUTHORIZATION,
  CLOSE_1012,
  forward,
  FORWARDED,
  forwardUpgrade,
  RelayedStreams,
  type Forwarding,
} from './forward.ts';
import { holdResponse } from './held-response.ts';

const BODY = 'The instance exited while it ran this request.\n';
const RESPONSE = `HTTP/1.1 502 Bad Gateway\r\nContent-Type: text/plain\r\nContent-Length: ${BODY.length}\r\nConnection: close\r\n\r\n${BODY}`;

const running = new Set<ServerResponse>();

/** Node writes to a socket at once if the kernel has room, so this works although the event loop has ended. */
process.on('exit', () => {
  for (const { headersSent, socket } of running)
    if (!headersSent && socket?.writable === true) socket.write(RESPONSE);
});

export interface GuardOptions {
  readonly instance: SessionInstance;
  readonly key: UserKey;
  readonly token: string;
  readonly formatVersion: number;
}

/** Where a request goes once it no longer has to wait. */
type Destination = Exclude<Admission, { to: 'wait' }>;

export class RequestGuard {
  readonly #options: GuardOptions;
  readonly #agent = new Agent({ keepAlive: true, maxFreeSockets: 64 });
  readonly #peers = new DeadPeerDetector();
  readonly #relayed = new RelayedStreams(() => !this.#options.instance.isNamed());
  #running = 0;
  #lastAt = -Infinity;

  constructor(options: GuardOptions) {
    this.#options = options;
  }

  /** The number of running requests. */
  get running(): number {
    return this.#running;
  }

  /** When the last user request arrived, in ms on the instance's clock. */
  get lastAt(): number {
    return this.#lastAt;
  }

  close(): void {
    this.#agent.destroy();
    this.#peers.close();
  }

  /** @param run called when the request may run here, with its user if it has one */
  request(
    request: IncomingMessage,
    response: ServerResponse,
    run: (user: string | undefined) => unknown,
  ): void {
    const user = requestKey(this.#options.key, request);
    if (user === undefined) {
      run(undefined);
      return;
    }
    this.#lastAt = now();
    if (user === 'invalid') return respondWithText(response, 400, 'The name of the user is not UTF-8.');
    const way = this.#way(user, request);
    if (way !== undefined) return this.#go(way, { request, response, user, run });
    void this.#options.instance.waiting
      .until(user.slot, () => (response.destroyed ? 'left' : this.#way(user, request)))
      .then((way) => {
        if (way !== 'left') this.#go(way, { request, response, user, run });
      });
  }

  upgrade(
    request: IncomingMessage,
    socket: Duplex,
    arrived: { head: Buffer; run: (user?: string) => void },
  ): void {
    const { head, run } = arrived;
    const user = requestKey(this.#options.key, request);
    if (user === undefined) return run();
    if (user === 'invalid') return refuseUpgrade(socket, 400);
    socket.once('error', () => void socket.destroy());
    void this.#options.instance.waiting
      .until(user.slot, () => (socket.destroyed ? 'left' : this.#way(user, request)))
      .then((way) => {
        if (way === 'left') return;
        if (way === 'late' || way === 'full' || way.to === 'nobody') return refuseUpgrade(socket, 503);
        if (way.to === 'forward')
          return forwardUpgrade(request, { socket, head }, this.#forwarding(way.owner.http));
        const { instance } = this.#options;
        const ended = instance.streams.add(user.slot, () => void socket.end(CLOSE_1012));
        socket.once('close', ended);
        run(user.key);
      });
  }

  /** Returns undefined if the request must wait. */
  #way({ slot }: RequestKey, request: IncomingMessage): Destination | undefined {
    const { keeper } = this.#options.instance;
    const admission = keeper.admit(slot, now());
    if (admission.to === 'wait') return undefined;
    if (admission.to === 'run') return admission;
    const forwarded = this.#forwardedUnder(request) ?? 0;
    // Each hop must have a newer table than the last, so forwarding terminates.
    if (keeper.epoch > forwarded) return admission;
    return keeper.epoch === forwarded ? { to: 'nobody' } : undefined;
  }

  #forwardedUnder({ headers }: IncomingMessage): number | undefined {
    const epoch = headers[FORWARDED];
    if (typeof epoch !== 'string' || headers[AUTHORIZATION] !== `Bearer ${this.#options.token}`)
      return undefined;
    return Number(epoch);
  }

  #go(way: Destination | WaitFailure, visit: GuardedRequest): void {
    const { response, request } = visit;
    if (way === 'late') return respondUnavailable(response, 'The session is being moved. Try again.');
    if (way === 'full') return respondUnavailable(response, 'Too many requests are waiting. Try again.');
    if (way.to === 'nobody')
      return respondUnavailable(response, 'No instance owns this session right now. Try again.');
    if (way.to !== 'forward') return this.#run(visit);
    const to = this.#forwarding(way.owner.http);
    forward(request, response, to, () => this.#goLater(visit, to.epoch));
  }

  /** Retries with the next table, after the owner in table `epoch` was unreachable. */
  #goLater(visit: GuardedRequest, epoch: number): void {
    const { request, response, user } = visit;
    const { keeper, waiting } = this.#options.instance;
    const attempt = (): Destination | 'left' | undefined => {
      if (response.destroyed) return 'left';
      return keeper.epoch > epoch ? this.#way(user, request) : undefined;
    };
    void waiting.until(user.slot, attempt).then((way) => {
      if (way !== 'left') this.#go(way, visit);
    });
  }

  #run({ response, user, run }: GuardedRequest): void {
    const { instance, formatVersion } = this.#options;
    const { keeper } = instance;
    const { slot, key } = user;
    if ((keeper.formatOf(slot, key) ?? 0) > formatVersion) {
      return respondUnavailable(response, 'The session was written by a newer version.');
    }
    respondAtExit(response);
    const begun = keeper.begin(slot);
    const end = this.#counted(begun);
    holdResponse(response, {
      mayAnswer: () => keeper.mayAnswer(begun, now()),
      decided: () => this.#decided(begun, response),
      onEventStream: () => {
        end();
        response.once(
          'close',
          instance.streams.add(slot, () => response.end()),
        );
      },
    });
    let parts = 1;
    const partEnded = (): void => {
      parts -= 1;
      if (parts === 0) end();
    };
    response.once('close', partEnded);
    const result = run(key);
    if (!(result instanceof Promise)) return;
    parts += 1;
    void result.catch((error: unknown) => fail(response, error)).finally(partEnded);
  }

  async #decided(begun: RunningRequest, response: ServerResponse): Promise<'yes' | 'no'> {
    const { keeper, waiting } = this.#options.instance;
    const attempt = (): 'yes' | 'no' | undefined => {
      const may = response.destroyed ? 'no' : keeper.mayAnswer(begun, now());
      return may === 'wait' ? undefined : may;
    };
    return (await waiting.until(begun.slot, attempt)) === 'yes' ? 'yes' : 'no';
  }

  /** Counts the request as running until the returned function is called. */
  #counted(run: RunningRequest): () => void {
    let isOver = false;
    this.#running += 1;
    return () => {
      if (isOver) return;
      isOver = true;
      this.#running -= 1;
      this.#options.instance.keeper.end(run);
      if (this.#options.instance.waiting.size > 0) this.#options.instance.look();
    };
  }

  #forwarding(http: string): Forwarding {
    return {
      http,
      epoch: this.#options.instance.keeper.epoch,
      token: this.#options.token,
      agent: this.#agent,
      peers: this.#peers,
      relayed: this.#relayed,
    };
  }
}

interface GuardedRequest {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly user: RequestKey;
  readonly run: (user: string | undefined) => unknown;
}

/** Turns an uncaught `SessionUnavailableError` into a 503, and rethrows any other error. */
function fail(response: ServerResponse, error: unknown): void {
  if (!(error instanceof SessionUnavailableError)) throw error;
  respondUnavailable(response, error.message);
}

function forget(this: ServerResponse): void {
  running.delete(this);
}

/**
 * Responds to the requests that are running when the process exits, as it does after an uncaught exception. If their
 * connections only closed, the router would close the clients' too. Browsers and proxies then repeat a request, which
 * may have caused the crash and would crash the backup owner next.
 */
function respondAtExit(response: ServerResponse): void {
  running.add(response);
  response.on('close', forget);
}
