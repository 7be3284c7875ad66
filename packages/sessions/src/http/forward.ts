/** Streams a request to the slot's owner. An instance that forwards a request has not run it. */
import { request as send, type Agent, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex, Writable } from 'node:stream';
import { socketHost } from '@holdfast/base/network';
import type { DeadPeerDetector } from './dead-peers.ts';
import { respondWithText, refuseUpgrade } from '../unavailable.ts';

/** The header with the epoch of the table by which a request was forwarded. It counts only together with the token. */
export const FORWARDED = 'holdfast-forwarded';
export const AUTHORIZATION = 'authorization-holdfast';
/** The idle timeout of a forwarding connection. */
const SILENCE_MS = 120_000;
const HOP_BY_HOP = new Set(['connection', 'keep-alive', 'proxy-connection', FORWARDED, AUTHORIZATION]);
/** An owner that does not accept a connection within this time is unreachable. */
const CONNECT_MS = 1000;
/** The errors after which nothing has reached the owner, so that a retry is safe. */
const UNSENT = new Set(['ECONNREFUSED', 'EHOSTUNREACH', 'ENETUNREACH', 'ENOTFOUND']);

/** An unmasked WebSocket close frame (RFC 6455) with status 1012, "Service Restart". */
export const CLOSE_1012 = Buffer.from([0x88, 0x02, 0x03, 0xf4]);
/** The interval at which a draining instance ends the streams that it relays. A router has the new table by then. */
const RELAY_MS = 1_000;

/**
 * The WebSockets and event streams that pass through this instance. A client that reconnects during a handoff reaches the old
 * owner, and would keep it from draining for as long as it stays connected.
 */
export class RelayedStreams {
  readonly #isDraining: () => boolean;
  readonly #open = new Map<Socket, { end: (isQuiet: boolean) => void; bytesRead: number }>();
  #timer: NodeJS.Timeout | undefined;

  constructor(isDraining: () => boolean) {
    this.#isDraining = isDraining;
  }

  /** @param end is told whether the owner has sent nothing for a whole interval */
  add(owner: Socket, client: Writable, end: (isQuiet: boolean) => void): void {
    const stream = { end, bytesRead: -1 };
    this.#open.set(owner, stream);
    client.once('close', () => this.#open.get(owner) === stream && this.#open.delete(owner));
    this.#timer ??= setTimeout(() => this.#check(), RELAY_MS).unref();
  }

  #check(): void {
    const isDraining = this.#isDraining();
    for (const [owner, stream] of this.#open) {
      if (isDraining && stream.bytesRead >= 0 && this.#open.delete(owner))
        stream.end(owner.bytesRead === stream.bytesRead);
      stream.bytesRead = owner.bytesRead;
    }
    this.#timer = this.#open.size === 0 ? undefined : this.#timer?.refresh();
  }
}

export interface Forwarding {
  /** The URL at which the owner serves users. */
  readonly http: string;
  readonly epoch: number;
  readonly token: string;
  readonly agent: Agent;
  readonly peers: DeadPeerDetector;
  readonly relayed?: RelayedStreams;
}

/**
 * @param unreached called instead of responding if nothing has reached the owner, so that the request can be sent again.
 * Not even a read is repeated otherwise, because it may have crashed the owner, and would crash the backup owner next.
 */
export function forward(
  request: IncomingMessage,
  response: ServerResponse,
  to: Forwarding,
  unreached: () => void,
): void {
  const sent = open(
    request,
    to,
    request.headers['connection'] === 'close' ? [] : ['connection', 'keep-alive'],
  );
  const hasBody = carriesBody(request);
  let isReached = false;
  sent.once('socket', (socket) => {
    const begin = (): void => {
      isReached = true;
      if (hasBody) request.pipe(sent);
      else sent.end();
    };
    if (!socket.connecting) return begin();
    const late = setTimeout(
      () => sent.destroy(new Error('the connection to the owner timed out')),
      CONNECT_MS,
    );
    socket.once('connect', begin);
    for (const over of ['connect', 'close']) socket.once(over, () => clearTimeout(late));
  });
  sent.once('response', (answer) => {
    response.writeHead(answer.statusCode ?? 502, answer.statusMessage, endToEnd(answer.rawHeaders));
    answer.pipe(response);
    answer.once('error', () => response.destroy());
    if (answer.headers['content-type']?.startsWith('text/event-stream') !== true) return;
    to.relayed?.add(answer.socket, response, () => {
      answer.unpipe(response);
      response.end();
    });
  });
  sent.once('error', () => {
    if (isReached) respondWithText(response, 502, 'The owner of the session cannot be reached.');
    else unreached();
  });
  response.once('close', () => sent.destroy());
}

export function forwardUpgrade(request: IncomingMessage, { socket, head }: Upgraded, to: Forwarding): void {
  const upgrade = request.headers.upgrade ?? '';
  const sent = open(request, to, ['connection', 'Upgrade', 'upgrade', upgrade]);
  sent.once('upgrade', (answer, other, otherHead) => {
    const lines = [`HTTP/1.1 101 ${answer.statusMessage ?? ''}`, ...pairs(answer.rawHeaders)];
    socket.write(`${lines.join('\r\n')}\r\n\r\n`);
    if (otherHead.length > 0) socket.write(otherHead);
    if (head.length > 0) other.write(head);
    to.peers.watchUpgraded(to.http, other);
    join(socket, other);
    to.relayed?.add(other, socket, (isQuiet) => {
      other.unpipe(socket);
      // A busy stream may be in the middle of a frame, where the close frame would become part of a message.
      socket.end(isQuiet ? CLOSE_1012 : undefined, () => socket.destroy());
    });
  });
  sent.once('response', () => {
    refuseUpgrade(socket, 502);
    sent.destroy();
  });
  sent.once('error', (error: NodeJS.ErrnoException) =>
    refuseUpgrade(socket, UNSENT.has(error.code ?? '') ? 503 : 502),
  );
  sent.end();
}

function carriesBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length'] ?? 0) > 0;
}

/** The arguments of an `upgrade` event. */
export interface Upgraded {
  readonly socket: Duplex;
  readonly head: Buffer;
}

function join(one: Duplex, other: Duplex): void {
  one.pipe(other);
  other.pipe(one);
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    from.once('error', () => to.destroy());
    from.once('close', () => to.destroy());
  }
}

function open(
  request: IncomingMessage,
  { http, epoch, token, agent, peers }: Forwarding,
  connection: readonly string[],
): ReturnType<typeof send> {
  const { method, url = '/', rawHeaders } = request;
  const headers = [
    ...endToEnd(rawHeaders).filter((_, at, all) => all[at - (at % 2)]?.toLowerCase() !== 'upgrade'),
    ...connection,
    FORWARDED,
    String(epoch),
    AUTHORIZATION,
    `Bearer ${token}`,
  ];
  const owner = new URL(http);
  const sent = send({
    host: socketHost(owner),
    port: owner.port,
    method,
    path: url,
    headers,
    agent,
    setHost: false,
    timeout: SILENCE_MS,
  }).once('timeout', function (this: ReturnType<typeof send>) {
    this.destroy(new Error('the connection was idle for too long'));
  });
  peers.watch(http, sent);
  return sent;
}

function endToEnd(rawHeaders: readonly string[]): string[] {
  return rawHeaders.filter((_, at) => !HOP_BY_HOP.has(rawHeaders[at - (at % 2)]?.toLowerCase() ?? ''));
}

function pairs(rawHeaders: readonly string[]): string[] {
  return rawHeaders.flatMap((name, at) => (at % 2 === 0 ? [`${name}: ${rawHeaders[at + 1] ?? ''}`] : []));
}
