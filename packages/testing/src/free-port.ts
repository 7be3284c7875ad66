/**
 * Picks ports for servers that a test starts later. They are below the ranges that Holdfast and the kernel allocate
 * from, because the kernel may give a port that it has just reported as free to the next listener or connection.
 */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

const FIRST = 11_000;
const COUNT = 9_000;

/** Ports are handed out in turn, so none is used twice. Processes that share a network start at different ones. */
let turn = randomInt(COUNT);

/** A port that was free a moment ago. */
export async function freePort(): Promise<number> {
  for (let tried = 0; tried < COUNT; tried += 1) {
    turn = (turn + 1) % COUNT;
    const port = FIRST + turn;
    if (await isFree(port)) return port;
  }
  throw new Error(`all ports from ${FIRST} to ${FIRST + COUNT - 1} are taken`);
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return false;
    throw error;
  }
  await once(server.close(), 'close');
  return true;
}
