/**
 * Detects that another instance's host has died silently. Requests on existing connections would otherwise hang for
 * minutes. While a peer with open requests or upgraded connections sends nothing, it is probed with a TCP connection.
 * The kernel accepts that for a slow or paused process, so only a dead host fails.
 */
import type { ClientRequest } from 'node:http';
import { connect, type Socket } from 'node:net';
import { socketHost } from '@holdfast/base/network';

/** A peer is probed after it has sent nothing for this long. */
const QUIET_MS = 2000;
/** The timeout of one probe. */
const CONNECT_MS = 1000;
/** The number of consecutive failed probes that mean a dead host. */
const ATTEMPTS = 2;
/**
 * The errors that indicate a dead host. A refused connection means that the host is alive, and the instance may be
 * shutting down.
 */
const HOST_DOWN = new Set(['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH', 'EHOSTDOWN']);

/** A request or an upgraded connection that could hang forever. */
interface Watched {
  readonly socket: Socket;
  /** The socket's counter at the last check. */
  bytesRead: number;
  readonly end: (error: Error) => void;
}

interface Peer {
  readonly watched: Set<Watched>;
  readonly timer: NodeJS.Timeout;
  failures: number;
  isAsked: boolean;
}

export class DeadPeerDetector {
  readonly #peers = new Map<string, Peer>();

  /** Fails the request if the host of `http` (`http://HOST:PORT`) is found dead. */
  watch(http: string, sent: ClientRequest): void {
    sent.once('socket', (socket) => {
      if (!sent.destroyed) this.#add(http, socket, sent);
    });
  }

  /** Like `watch`, for an upgraded connection. */
  watchUpgraded(http: string, socket: Socket): void {
    if (!socket.destroyed) this.#add(http, socket, socket);
  }

  #add(http: string, socket: Socket, ending: ClientRequest | Socket): void {
    const peer = this.#peer(http);
    const watched = {
      socket,
      bytesRead: socket.bytesRead,
      end: (error: Error) => void ending.destroy(error),
    };
    peer.watched.add(watched);
    ending.once('close', () => {
      peer.watched.delete(watched);
      if (peer.watched.size === 0) this.#forget(http, peer);
    });
  }

  close(): void {
    for (const [http, peer] of this.#peers) this.#forget(http, peer);
  }

  #peer(http: string): Peer {
    const known = this.#peers.get(http);
    if (known !== undefined) return known;
    const timer = setInterval(() => void this.#probe(http), QUIET_MS);
    timer.unref();
    const peer: Peer = { watched: new Set(), timer, failures: 0, isAsked: false };
    this.#peers.set(http, peer);
    return peer;
  }

  #forget(http: string, peer: Peer): void {
    clearInterval(peer.timer);
    if (this.#peers.get(http) === peer) this.#peers.delete(http);
  }

  async #probe(http: string): Promise<void> {
    const peer = this.#peers.get(http);
    if (peer === undefined || peer.isAsked) return;
    if (hasReceivedData(peer)) {
      peer.failures = 0;
      return;
    }
    peer.isAsked = true;
    peer.failures = (await isHostAlive(http)) ? 0 : peer.failures + 1;
    peer.isAsked = false;
    if (peer.failures < ATTEMPTS) return;
    for (const { end } of peer.watched) end(new Error('its host is unreachable'));
  }
}

function hasReceivedData({ watched }: Peer): boolean {
  let hasResponded = false;
  for (const one of watched) {
    const { bytesRead } = one.socket;
    if (bytesRead === one.bytesRead) continue;
    hasResponded = true;
    one.bytesRead = bytesRead;
  }
  return hasResponded;
}

function isHostAlive(http: string): Promise<boolean> {
  const url = new URL(http);
  return new Promise((resolve) => {
    const socket = connect({ host: socketHost(url), port: Number(url.port), timeout: CONNECT_MS });
    const over = (isThere: boolean): void => {
      socket.destroy();
      resolve(isThere);
    };
    socket.once('connect', () => over(true));
    socket.once('timeout', () => over(false));
    socket.once('error', ({ code = '' }: NodeJS.ErrnoException) => over(!HOST_DOWN.has(code)));
  });
}
