/**
 * Scratch sessions for a canary's preview and smoke requests. Forwarding those to their user's owner would test the old
 * version, and a version on trial must not change the real session. Scratch sessions are neither replicated nor handed off.
 */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { UserKey } from './protocol/options.ts';
import { PREVIEW_MARK } from './protocol/preview.ts';
import { requestKey } from './protocol/request-key.ts';

interface PreviewOptions<Store> {
  readonly key: UserKey;
  /** Whether this instance neither owns the slot nor is handing it off. */
  readonly isElsewhere: (slot: number) => boolean;
  readonly createStore: () => Store;
}

export class Previews<Store> {
  readonly #options: PreviewOptions<Store>;
  readonly #running = new Set<{ readonly key: string; readonly slot: number }>();
  #store: Store | undefined;

  constructor(options: PreviewOptions<Store>) {
    this.#options = options;
  }

  /**
   * Returns the scratch store if the request is to run on it.
   * @param response emits `close` when the request has ended
   */
  admit(request: IncomingMessage, response: EventEmitter): Store | undefined {
    if (request.headers[PREVIEW_MARK.header] !== PREVIEW_MARK.value) return undefined;
    const user = requestKey(this.#options.key, request);
    if (typeof user !== 'object' || !this.#options.isElsewhere(user.slot)) return undefined;
    this.#running.add(user);
    response.once('close', () => this.#running.delete(user));
    this.#store ??= this.#options.createStore();
    return this.#store;
  }

  /**
   * Returns the scratch store while such a request of this user runs, for handlers that name the user themselves. An async
   * context would be more exact, but callbacks lose it, and a good version would then fail its smoke test.
   */
  storeOf(user: string): Store | undefined {
    for (const { key, slot } of this.#running)
      if (key === user && this.#options.isElsewhere(slot)) return this.#store;
    return undefined;
  }

  /** Undefined before the first such request. */
  get store(): Store | undefined {
    return this.#store;
  }
}
