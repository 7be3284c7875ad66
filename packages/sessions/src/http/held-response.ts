/**
 * Holds back a response unless the instance has the serving lease. The lease is checked before the headers and before
 * each chunk. If it has expired, the response waits for its renewal. Otherwise it becomes a 503, or the connection is
 * closed if the headers were already sent.
 */
import type { ServerResponse } from 'node:http';
import type { MayRespond } from '../state/admission.ts';
import { respondUnavailable } from '../unavailable.ts';

export interface ResponseGate {
  readonly mayAnswer: () => MayRespond;
  /** Resolves when the wait is over. A timeout counts as `no`. */
  readonly decided: () => Promise<'yes' | 'no'>;
  /** Called just before the headers of a server-sent event stream are sent. */
  readonly onEventStream: () => void;
}

/** Overrides the response's methods with own properties, because frameworks replace its prototype. */
export function holdResponse(response: ServerResponse, gate: ResponseGate): void {
  const inner = methodsOf(response);
  const held = new HeldCalls(response, gate, () => {
    // The 503 uses the original methods, and anything that the handler still writes is discarded.
    Object.assign(response, inner);
    respondUnavailable(response, 'The session has moved. Try again.');
    Object.assign(response, SILENT);
  });
  let hasBegun = false;
  response.writeHead = (...args: unknown[]) => {
    held.call(() => {
      if (!hasBegun && isEventStream(response, args.at(-1))) gate.onEventStream();
      hasBegun = true;
      Reflect.apply(inner.writeHead, response, args);
    });
    return response;
  };
  response.flushHeaders = () => {
    held.call(() => {
      Reflect.apply(inner.flushHeaders, response, []);
    });
  };
  response.write = (...args: unknown[]) =>
    held.call(() => Reflect.apply(inner.write, response, args) as boolean) ?? false;
  response.end = (...args: unknown[]) => {
    held.call(() => Reflect.apply(inner.end, response, args) as ServerResponse);
    return response;
  };
}

/** Runs calls of a response's methods immediately, later in the same order, or never. */
class HeldCalls {
  readonly #response: ServerResponse;
  readonly #gate: ResponseGate;
  readonly #refuse: () => void;
  /** The deferred calls, or undefined while none is deferred. */
  #waiting: (() => unknown)[] | undefined;
  /** Set during a permitted call, because the response's methods call each other. */
  #isInside = false;

  constructor(response: ServerResponse, gate: ResponseGate, refuse: () => void) {
    this.#response = response;
    this.#gate = gate;
    this.#refuse = refuse;
  }

  /** Returns the call's result, or undefined if it does not run now. */
  call<Result>(work: () => Result): Result | undefined {
    if (this.#isInside) return work();
    if (this.#waiting !== undefined) {
      this.#waiting.push(work);
      return undefined;
    }
    const may = this.#gate.mayAnswer();
    if (may === 'yes') return this.#inside(work);
    if (may === 'no') this.#refuse();
    else this.#wait(work);
    return undefined;
  }

  #wait(first: () => unknown): void {
    this.#waiting = [first];
    // A held response must look started, so that the framework does not begin another one.
    if (!this.#response.headersSent)
      Object.defineProperty(this.#response, 'headersSent', { configurable: true, value: true });
    void this.#gate.decided().then((may) => this.#proceed(may));
  }

  #proceed(may: 'yes' | 'no'): void {
    const calls = this.#waiting ?? [];
    this.#waiting = undefined;
    Reflect.deleteProperty(this.#response, 'headersSent');
    if (this.#response.destroyed) return;
    if (may === 'no') return this.#refuse();
    try {
      for (const call of calls) this.#inside(call);
    } catch (error) {
      // This misuse would normally have thrown in the handler, which has moved on, so the response cannot be completed.
      if (!this.#response.writableEnded) this.#response.destroy(error instanceof Error ? error : undefined);
      return;
    }
    // A writer that got `false` from `write` may continue. Under real backpressure, Node emits `drain` itself.
    if (!this.#response.writableEnded && !this.#response.writableNeedDrain) this.#response.emit('drain');
  }

  #inside<Result>(work: () => Result): Result {
    this.#isInside = true;
    try {
      return work();
    } finally {
      this.#isInside = false;
    }
  }
}

type Methods = Pick<ServerResponse, 'writeHead' | 'flushHeaders' | 'write' | 'end'>;

function methodsOf({ writeHead, flushHeaders, write, end }: Methods): Methods {
  return { writeHead, flushHeaders, write, end };
}

const SILENT = {
  writeHead(this: ServerResponse): ServerResponse {
    return this;
  },
  flushHeaders(): void {},
  write: (): boolean => false,
  end(this: ServerResponse): ServerResponse {
    return this;
  },
};

function isEventStream(response: ServerResponse, headers: unknown): boolean {
  const type = givenType(headers) ?? response.getHeader('content-type');
  return typeof type === 'string' && type.startsWith('text/event-stream');
}

function givenType(headers: unknown): unknown {
  if (typeof headers !== 'object' || headers === null) return undefined;
  return Object.entries(headers).find(([name]) => name.toLowerCase() === 'content-type')?.[1];
}
