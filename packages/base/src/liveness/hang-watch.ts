/** Probes one run of a process, and asks the kernel about it for as long as it does not respond. `silence.ts` decides. */
import { errorCode } from '../errors.ts';
import { sleep, untilTick } from '../sleep.ts';
import {
  isStopped,
  judgeSilence,
  longerSilence,
  NO_SILENCE,
  SILENCE_LIMITS,
  type SilenceLimits,
} from './silence.ts';
import type { ThreadActivity } from './thread-activity.ts';

export interface WatchedProcess {
  /**
   * Sends a request that needs no other process, and settles with the response. An error is a response too. It must have no timeout,
   * because a late response is what tells a slow process from one that hangs.
   */
  readonly probe: (signal: AbortSignal) => Promise<unknown>;
  readonly threads: () => readonly ThreadActivity[];
  /** Receives the cause while the process does not respond, and undefined once it does again. */
  readonly onSilence?: (cause: string | undefined) => void;
}

/** All values are in ms. */
export interface HangTiming extends SilenceLimits {
  /** The pause after a response, and that between two samples of a silent process. */
  readonly interval: number;
  readonly sample: number;
}

export const HANG_TIMING: HangTiming = { ...SILENCE_LIMITS, interval: 6_000, sample: 1_000 };

/** A single request may get lost, so another one is sent after this many samples. This many stay open. */
const RESEND_EVERY = 4;
const OPEN_REQUESTS = 8;

/** Nothing listens, as while a process starts or stops. */
const NOT_LISTENING: ReadonlySet<unknown> = new Set(['ENOENT', 'ENOTDIR', 'ECONNREFUSED']);
/** The listener's backlog is full, so the request has not reached the process. */
const NOT_ACCEPTED: ReadonlySet<unknown> = new Set(['EAGAIN', 'ETIMEDOUT']);

/** A probe throws this for a process that is not expected to respond yet. */
export class NotListening extends Error {
  readonly code = 'ECONNREFUSED';
}

/** Resolves with the cause once the process hangs, or with undefined when the signal is aborted. */
export async function untilHung(
  watched: WatchedProcess,
  signal: AbortSignal,
  timing: HangTiming = HANG_TIMING,
): Promise<string | undefined> {
  for (;;) {
    await sleep(untilTick(timing.interval), signal, { ref: false });
    const cause = signal.aborted ? undefined : await examine(watched, signal, timing);
    if (cause !== undefined || signal.aborted) return cause;
  }
}

/** Resolves with the cause if the process hangs, and with undefined as soon as it responds or is gone, or the signal is aborted. */
export async function examine(
  watched: WatchedProcess,
  signal: AbortSignal,
  timing: HangTiming = HANG_TIMING,
): Promise<string | undefined> {
  using requests = new Requests(watched);
  if (await requests.send().respondsWithin(timing.sample, signal)) return undefined;
  let silence = NO_SILENCE;
  let before = { at: performance.now(), threads: watched.threads() };
  let reported: string | undefined;
  const report = (cause: string | undefined): void => {
    if (cause !== reported) watched.onSilence?.((reported = cause));
  };
  for (let count = 1; !(await requests.respondsWithin(timing.sample, signal)); count += 1) {
    const after = { at: performance.now(), threads: watched.threads() };
    if (after.threads.length === 0) break;
    silence = longerSilence(silence, before, after, timing);
    before = after;
    const { hangs, cause } = judgeSilence(silence, timing) ?? {};
    if (hangs === true) return cause;
    report(cause);
    if (count % RESEND_EVERY === 0) requests.send();
  }
  report(undefined);
  return undefined;
}

/** The open requests to one process. A response to any of them counts. */
class Requests implements Disposable {
  readonly #watched: WatchedProcess;
  readonly #open = new Set<AbortController>();
  #hasResponded = false;
  #wake: (() => void) | undefined;

  constructor(watched: WatchedProcess) {
    this.#watched = watched;
  }

  send(): this {
    const [oldest] = this.#open;
    if (this.#open.size >= OPEN_REQUESTS) oldest?.abort();
    void this.#request(new AbortController());
    return this;
  }

  /** An aborted signal counts as a response. */
  async respondsWithin(ms: number, signal: AbortSignal): Promise<boolean> {
    if (this.#hasResponded || signal.aborted) return true;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, ms);
    const wake = (): void => resolve();
    signal.addEventListener('abort', (this.#wake = wake));
    await promise;
    clearTimeout(timer);
    signal.removeEventListener('abort', wake);
    return this.#hasResponded || signal.aborted;
  }

  [Symbol.dispose](): void {
    for (const request of this.#open) request.abort();
  }

  async #request(request: AbortController): Promise<void> {
    this.#open.add(request);
    const code = await this.#watched.probe(request.signal).then(() => undefined, errorCode);
    this.#open.delete(request);
    if (request.signal.aborted || NOT_ACCEPTED.has(code)) return;
    // A missing listener says nothing about a process that runs. One that is stopped will never open it.
    if (NOT_LISTENING.has(code) && isStopped(this.#watched.threads())) return;
    this.#hasResponded = true;
    this.#wake?.();
  }
}
