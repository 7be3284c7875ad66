/**
 * Keeps other applications from choosing a port while its process is starting or restarting. They would get its
 * requests, because a health check cannot tell whose process responds.
 *
 * A reservation is a socket in the abstract namespace (unix(7)). Like the port, it is shared by all users of the network
 * namespace, and the kernel releases it when this process exits.
 */
import { createServer, type Server } from 'node:net';

interface Reservation {
  readonly owner: string;
  readonly server: Server;
  readonly isGranted: Promise<boolean>;
}

/** A port on the loopback interface, or `HOST:PORT` for one that a file names. */
type Port = number | string;

const reservations = new Map<Port, Reservation>();

/** Returns false if the port is reserved for another owner, in this process or any other. */
export async function reservePort(port: Port, owner: string): Promise<boolean> {
  const known = reservations.get(port);
  if (known !== undefined) return known.owner === owner && known.isGranted;
  const server = createServer((socket) => socket.destroy()).unref();
  const isGranted = new Promise<boolean>((resolve) => {
    server.once('close', () => resolve(false));
    server.once('error', () => {
      if (reservations.get(port)?.server === server) reservations.delete(port);
      resolve(false);
    });
    server.listen(`\0holdfast-port-${port}`, () => resolve(true));
  });
  reservations.set(port, { owner, server, isGranted });
  return isGranted;
}

/** Returns whether this process has reserved the port. */
export function isReservedHere(port: number): boolean {
  return reservations.has(port);
}

export function releasePort(port: Port): void {
  reservations.get(port)?.server.close();
  reservations.delete(port);
}

/** Releases the ports of one owner, or without one all that this process has. */
export function releasePorts(owner?: string): void {
  for (const [port, reservation] of reservations)
    if (owner === undefined || reservation.owner === owner) releasePort(port);
}
