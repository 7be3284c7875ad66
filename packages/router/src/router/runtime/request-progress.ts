/** Finds the requests that a drain should wait for: those that will end by themselves, as far as their bytes show. */
import { RouterUnreachable, type RuntimeSocket } from '@holdfast/base/haproxy';
import { openStreams, type OpenStream } from './open-streams.ts';
import { streamsAt } from './runtime-replies.ts';
import { askWorker, workerFamily } from './worker-family.ts';

/** Less than this many bytes are no progress, but a heartbeat. */
const LEAST_BYTES = 1_024;
/** How long a transfer may stall, and how long an instance may work on its response, in ms. */
const PATIENCE_MS = { transfer: 30_000, request: 60_000, tunnel: 0 } as const;
/** The commands of one line must fit into HAProxy's buffer. */
const ASKED_AT_ONCE = 100;

/** When a stream last made progress, in ms, and its bytes at that time. */
export interface Progress {
  readonly bytes: number;
  readonly at: number;
}

/** Pure. A stream that is seen for the first time has the benefit of the doubt. */
export function progressOf({ bytes }: OpenStream, before: Progress | undefined, now: number): Progress {
  return before !== undefined && Math.abs(bytes - before.bytes) < LEAST_BYTES ? before : { bytes, at: now };
}

/** Pure. WebSockets and event streams have no end, and their clients reconnect. */
export function isInProgress({ kind, isEventStream }: OpenStream, { at }: Progress, now: number): boolean {
  return !isEventStream && now - at < PATIENCE_MS[kind];
}

export class RequestProgress {
  readonly #socket: RuntimeSocket;
  readonly #clock: () => number;
  /** By `SERVICE/INSTANCE`, and then by stream. */
  readonly #known = new Map<string, ReadonlyMap<string, Progress>>();

  /** @param clock a monotonic clock, in ms */
  constructor(socket: RuntimeSocket, clock: () => number = () => performance.now()) {
    this.#socket = socket;
    this.#clock = clock;
  }

  /** @throws RouterUnreachable */
  async count(service: string, name: string): Promise<number> {
    const { master, former } = workerFamily(await this.#socket.ask('show info'));
    const own = await streamsOf((commands) => this.#socket.ask(commands.join('; ')), service, name);
    const earlier = await Promise.all(
      former.map((pid) =>
        streamsOf((commands) => askWorker({ master, pid }, commands), service, name).catch(unlessUnreachable),
      ),
    );
    // The master does not listen for a moment after a reload.
    if (earlier.includes(undefined)) return own.length + 1;
    const streams = [...own, ...earlier.flatMap((found) => found ?? [])];
    const now = this.#clock();
    const key = `${service}/${name}`;
    const before = this.#known.get(key);
    const seen = streams.map((stream) => ({
      stream,
      progress: progressOf(stream, before?.get(stream.id), now),
    }));
    this.#known.set(key, new Map(seen.map(({ stream, progress }) => [stream.id, progress])));
    this.#forgetIdle(now);
    return seen.filter(({ stream, progress }) => isInProgress(stream, progress, now)).length;
  }

  /** Nothing says when an instance has stopped, so it is forgotten long after its last progress. */
  #forgetIdle(now: number): void {
    for (const [key, streams] of this.#known)
      if (streams.values().every(({ at }) => now - at > 10 * PATIENCE_MS.request)) this.#known.delete(key);
  }
}

/** Only this server's streams are dumped in full, because that takes 2 KB each. */
async function streamsOf(
  ask: (commands: readonly string[]) => Promise<string>,
  service: string,
  name: string,
): Promise<OpenStream[]> {
  const commands = streamsAt(await ask(['show sess']), service, name).map((id) => `show sess ${id}`);
  const streams: OpenStream[] = [];
  for (let at = 0; at < commands.length; at += ASKED_AT_ONCE)
    streams.push(...openStreams(await ask(commands.slice(at, at + ASKED_AT_ONCE))));
  return streams;
}

function unlessUnreachable(error: unknown): undefined {
  if (!(error instanceof RouterUnreachable)) throw error;
}
