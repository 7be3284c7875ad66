/**
 * Keeps an idle TCP connection to each of several processes and reports when one closes. The kernel closes the
 * connections of a process that dies, so this detects a crash immediately and without polling. The caller finds out why
 * it closed.
 */
import { connect, type Socket } from 'node:net';

export interface WatchedAddress {
  readonly host: string;
  readonly port: number;
}

export class ConnectionWatch {
  readonly #sockets = new Map<string, Socket>();
  readonly #ended: () => void;

  /** @param ended called when an established connection closes */
  constructor(ended: () => void) {
    this.#ended = ended;
  }

  /** Sets the processes to watch, keyed by run id, and reopens connections that have closed. */
  follow(places: ReadonlyMap<string, WatchedAddress>): void {
    for (const [name, socket] of this.#sockets) {
      if (places.has(name)) continue;
      this.#sockets.delete(name);
      socket.destroy();
    }
    for (const [name, place] of places) if (!this.#sockets.has(name)) this.#open(name, place);
  }

  #open(name: string, { host, port }: WatchedAddress): void {
    const socket = connect({ host, port, keepAlive: true });
    let wasMade = false;
    this.#sockets.set(name, socket);
    socket.once('connect', () => (wasMade = true));
    // The process may not be listening yet. The `close` event that follows handles the error.
    socket.on('error', () => undefined);
    // Discard any data, and close our side as soon as the peer closes its side.
    socket.once('end', () => socket.destroy()).resume();
    socket.once('close', () => {
      if (this.#sockets.get(name) !== socket) return;
      this.#sockets.delete(name);
      if (wasMade) this.#ended();
    });
  }
}
