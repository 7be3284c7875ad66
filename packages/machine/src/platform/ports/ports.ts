/**
 * Chooses ports for processes. They lie below the kernel's ephemeral range, so that no outgoing connection takes one
 * between its choice and the moment its process listens.
 */
import { createHash } from 'node:crypto';
import { createServer } from 'node:net';
import { OperationError } from '@holdfast/base';
import { isReservedHere, releasePort, reservePort } from './reservations.ts';

const FIRST = 20_000;
const COUNT = 10_000;

/** Returns whether the caller may use a port. */
export type TakePort = (host: string, port: number, owner: string) => Promise<boolean>;

/** Reserves a port for `owner`, unless it is in use or reserved for another. */
export async function takePort(host: string, port: number, owner: string): Promise<boolean> {
  // The check binds the port for a moment, which could make its owner's process fail.
  if (!(await reservePort(port, owner))) return false;
  if (await isFree(host, port)) return true;
  releasePort(port);
  return false;
}

export interface PortRequest {
  readonly host: string;
  readonly owner: string;
  /** Spreads different listeners and applications over the range. */
  readonly seed: string;
  readonly excluded: ReadonlySet<number>;
}

/** Returns a free port that this process had not reserved before. */
export async function choosePort(
  { host, owner, seed, excluded }: PortRequest,
  take: TakePort = takePort,
): Promise<number> {
  const start = createHash('sha256').update(seed).digest().readUInt32BE();
  for (let tried = 0; tried < COUNT; tried++) {
    const port = FIRST + ((start + tried) % COUNT);
    if (!excluded.has(port) && !isReservedHere(port) && (await take(host, port, owner))) return port;
  }
  throw new OperationError(`no free port between ${FIRST} and ${FIRST + COUNT - 1} on ${host}`);
}

/** Returns whether the port can be bound now. */
export async function isFree(host: string, port: number): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(true)));
  });
}
