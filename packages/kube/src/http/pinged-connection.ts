/**
 * A pod's connection to the API server. The Service `kubernetes` leads to one of several servers, and keeps a dead one for up to 25 s. A
 * dead server closes nothing, and from its responses alone it cannot be told from a slow one. So all requests share one HTTP/2 connection,
 * which is pinged, as in client-go. It is given up only when a ping is late and a new connection has been accepted meanwhile.
 */
import { once } from 'node:events';
import type { ClientHttp2Session } from 'node:http2';
import { untilTick } from '@holdfast/base';
import type { KubeConnection } from '../config/connection.ts';

/** All values are in ms. */
const TIMING = {
  ping: 1_000,
  /** After this long, another connection is tried beside one that has not responded. */
  patience: 500,
  /** A server that has not completed a handshake by then is not waited for. */
  handshake: 10_000,
} as const;
/** This many connections are tried at a time, so that an overloaded server does not get more and more handshakes. */
const MOST_ATTEMPTS = 6;

export class PingedConnection {
  readonly #target: Pick<KubeConnection, 'server' | 'authority'>;
  #current: ClientHttp2Session | undefined;
  /** The connections that are being opened. The first that is accepted becomes the current one. */
  readonly #attempts = new Set<ClientHttp2Session>();
  #waiting: PromiseWithResolvers<ClientHttp2Session> | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(target: Pick<KubeConnection, 'server' | 'authority'>) {
    this.#target = target;
  }

  /** @throws the network's error, when no attempt is left */
  session(): Promise<ClientHttp2Session> {
    if (this.#current?.closed === false && !this.#current.destroyed) return Promise.resolve(this.#current);
    if (this.#waiting === undefined) {
      this.#waiting = Promise.withResolvers();
      this.#keepTrying();
    }
    return this.#waiting.promise;
  }

  close(): void {
    this.#current?.destroy();
    this.#giveUp(new Error('the client was closed'));
  }

  #keepTrying(): void {
    if (this.#attempts.size < MOST_ATTEMPTS) void this.#attempt();
    this.#after(TIMING.patience, () => this.#keepTrying());
  }

  async #attempt(): Promise<void> {
    // Commands do not use this, and need not load it.
    const { connect } = process.getBuiltinModule('node:http2');
    const session = connect(this.#target.server, { ca: this.#target.authority });
    this.#attempts.add(session);
    // Its requests get the error.
    session.on('error', () => undefined);
    try {
      await once(session, 'remoteSettings', { signal: AbortSignal.timeout(TIMING.handshake) });
      if (this.#attempts.delete(session)) this.#adopt(session);
    } catch (error) {
      session.destroy();
      const isTimeout = (error as Error).name === 'AbortError';
      if (
        this.#attempts.delete(session) &&
        this.#waiting !== undefined &&
        (isTimeout || this.#attempts.size === 0)
      )
        this.#giveUp(isTimeout ? new Error(`no connection within ${TIMING.handshake / 1_000} s`) : error);
    }
  }

  #adopt(session: ClientHttp2Session): void {
    const former = this.#current;
    this.#current = session;
    // Only its requests keep the process alive.
    session.unref();
    this.#waiting?.resolve(session);
    this.#waiting = undefined;
    this.#pingSoon(session);
    const reset = Object.assign(new Error('the connection has stopped responding'), { code: 'ECONNRESET' });
    // A server that shuts down lets its requests finish. Without pings, that must not take long.
    if (former?.closed === true) setTimeout(() => former.destroy(reset), TIMING.handshake).unref();
    else former?.destroy(reset);
  }

  #pingSoon(session: ClientHttp2Session): void {
    this.#stopTrying();
    this.#after(untilTick(TIMING.ping, performance.now()), () => {
      if (session.destroyed) return;
      this.#after(TIMING.patience, () => this.#keepTrying());
      session.ping((error) => {
        if (error === null && session === this.#current && this.#waiting === undefined)
          this.#pingSoon(session);
      });
    });
  }

  #giveUp(error: unknown): void {
    this.#stopTrying();
    this.#waiting?.reject(error);
    this.#waiting = undefined;
  }

  #stopTrying(): void {
    clearTimeout(this.#timer);
    for (const session of this.#attempts) session.destroy();
    this.#attempts.clear();
  }

  #after(ms: number, callback: () => void): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(callback, ms).unref();
  }
}
