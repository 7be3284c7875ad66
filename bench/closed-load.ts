/**
 * A closed-loop load generator that sends a fixed number of requests over persistent connections. It writes prepared
 * bytes and checks only the start and end of each response, so that it takes little CPU from what is measured.
 */
import { connect } from 'node:net';

export interface ClosedLoad {
  readonly host: string;
  readonly port: number;
  /** Complete HTTP requests, sent in rotation. */
  readonly requests: readonly string[];
  /** The expected end of every response body. */
  readonly body: string;
  readonly connections: number;
  /** The total number of requests. */
  readonly count: number;
}

/** @throws if a response is not a 200 with that body, or a connection breaks */
export async function closedLoad(load: ClosedLoad): Promise<void> {
  let next = 0;
  const take = (): string | undefined => {
    const request = load.requests[next % load.requests.length];
    next += 1;
    return next > load.count ? undefined : request;
  };
  await Promise.all(Array.from({ length: load.connections }, () => oneConnection(load, take)));
}

function oneConnection({ host, port, body }: ClosedLoad, take: () => string | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port, noDelay: true }).setEncoding('latin1');
    let answer = '';
    const ask = (): void => {
      const request = take();
      if (request === undefined) socket.end();
      else socket.write(request);
    };
    socket.on('connect', ask).on('error', reject).on('close', resolve);
    socket.on('data', (text: string) => {
      answer += text;
      if (!answer.endsWith(body)) return;
      if (!answer.startsWith('HTTP/1.1 200 ')) socket.destroy(new Error(`the response was ${answer}`));
      answer = '';
      ask();
    });
    // If the server closes before `ask` has, a response is missing.
    socket.on(
      'end',
      () => socket.writableEnded || socket.destroy(new Error(`the connection closed early: ${answer}`)),
    );
  });
}
