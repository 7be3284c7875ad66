/**
 * Chooses ports for processes. They lie below the kernel's ephemeral range, so that no outgoing connection takes one
 * between its choice and the moment its process listens.
 */
import { createServer } from 'node:net';
import { OperationError } from '../../../base/errors.ts';

const FIRST = 20_000;
const COUNT = 10_000;

/** Returns a free port that is not in `reserved`. `start` spreads different applications over the range. */
export async function choosePort(
  host: string,
  reserved: ReadonlySet<number>,
  start: number,
): Promise<number> {
  for (let tried = 0; tried < COUNT; tried++) {
    const port = FIRST + ((start + tried) % COUNT);
    if (!reserved.has(port) && (await isFree(host, port))) return port;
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
