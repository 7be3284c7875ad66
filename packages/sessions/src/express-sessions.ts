/**
 * `holdfast/express-session`: a store for express-session whose sessions are handed off and survive a crash. All
 * sessions of one browser are stored together under its routing key.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { createServer, type RequestListener, type Server } from 'node:http';
import { Store, type SessionData } from 'express-session';
import { sessionsFromEnvironment, type Sessions, type UserSession } from './sessions.ts';

/** The sessions of one browser, by session id. */
type Kept = Readonly<Record<string, SessionData>>;

type Callback<Value = void> = (error?: unknown, value?: Value) => void;

export class HoldfastStore extends Store {
  readonly #sessions: Sessions<Kept> = sessionsFromEnvironment<Kept>();
  readonly #current = new AsyncLocalStorage<UserSession<Kept>>();

  /**
   * Replaces `app.listen(...)`. It listens on HOST and PORT, and runs each request only where and when its session is
   * available. On SIGTERM it closes once other instances have all sessions.
   */
  listen(app: RequestListener): Server {
    const serve = this.#sessions.serve((request, response, session) => {
      if (session === undefined) app(request, response);
      else this.#current.run(session, () => app(request, response));
    });
    const server = createServer(serve).listen(Number(process.env['PORT']), process.env['HOST']);
    process.once('SIGTERM', () => {
      void this.#sessions.left().then(() => {
        server.close();
        server.closeIdleConnections();
        this.#sessions.close();
      });
    });
    return server;
  }

  override get(id: string, callback: (error: unknown, session?: SessionData | null) => void): void {
    Promise.resolve(this.#current.getStore()?.get()).then((kept) => {
      const session = kept?.[id];
      callback(undefined, session === undefined || isOver(session) ? null : session);
    }, callback);
  }

  override set(id: string, session: SessionData, callback?: Callback): void {
    this.#change((kept) => ({ ...kept, [id]: session }), callback);
  }

  override destroy(id: string, callback?: Callback): void {
    this.#change(
      (kept) => Object.fromEntries(Object.entries(kept).filter(([other]) => other !== id)),
      callback,
    );
  }

  /** Reading a session already keeps it alive, so only one with a fixed expiry needs an update. */
  override touch(id: string, session: SessionData, callback?: Callback): void {
    if (session.cookie.expires) this.set(id, session, callback);
    else callback?.();
  }

  /** A request without a user key, such as a readiness probe, has no session. */
  #change(change: (kept: Kept) => Kept, callback: Callback = () => undefined): void {
    const changed = this.#current.getStore()?.update((kept = {}) => {
      const still = Object.entries(change(kept)).filter(([, session]) => !isOver(session));
      return still.length === 0 ? undefined : Object.fromEntries(still);
    });
    Promise.resolve(changed).then(() => callback(), callback);
  }
}

function isOver({ cookie }: SessionData): boolean {
  return cookie.expires ? new Date(cookie.expires).getTime() <= Date.now() : false;
}
