/** Reads a worker's open requests from its `show sess all`, and decides which of them maintenance closes. Pure. */
import { total } from '@holdfast/base/metrics';
import { EVENT_STREAM_NICE } from '../config/event-streams.ts';
import { NEXT_WORKER } from '../config/haproxy-backend.ts';

/** How long a response or an upload may go on, in ms. One that is still open then is taken for a stream without an end. */
export const STREAM_GRACE_MS = 30_000;

export interface OpenStream {
  /** HAProxy's handle for `shutdown session`. */
  readonly id: string;
  /**
   * `request`: the instance has all of it, and has not responded yet. `transfer`: a body is under way, in either direction.
   * `tunnel`: a WebSocket or another upgraded connection.
   */
  readonly kind: 'request' | 'transfer' | 'tunnel';
  readonly isEventStream: boolean;
  /** The bytes so far, in both directions. */
  readonly bytes: number;
}

/** Leaves out what is not HTTP, and what has been passed on to the next worker, which decides about it. */
export function openStreams(reply: string): OpenStream[] {
  return reply.split(/^(?=0x[\da-f]+: )/m).flatMap((text): OpenStream | [] => {
    const id = /^0x[\da-f]+/.exec(text)?.[0];
    const [, request, response] = /\breq\.st=MSG_(\w+) rsp\.st=MSG_(\w+)/.exec(text) ?? [];
    if (id === undefined || request === undefined || text.includes(`server=${NEXT_WORKER} `)) return [];
    const bytes = total([...text.matchAll(/\b(?:total|bytes_in)=(\d+)/g)].map(([, count]) => Number(count)));
    const about = { id, bytes, isEventStream: text.includes(` nice=${EVENT_STREAM_NICE} `) };
    if (response === 'TUNNEL') return { ...about, kind: 'tunnel' };
    const isWhole = request === 'DONE' || request === 'TUNNEL';
    return { ...about, kind: isWhole && response === 'RPBEFORE' ? 'request' : 'transfer' };
  });
}

/**
 * A request is never closed, because its instance would go on with it, and nothing would show when it has ended.
 * @param waited the time since the page first showed, in ms
 */
export function mustClose({ kind }: OpenStream, waited: number): boolean {
  return kind === 'tunnel' || (kind === 'transfer' && waited >= STREAM_GRACE_MS);
}
