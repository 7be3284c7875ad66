/** A network with latency. Data in flight is lost when one end dies. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export interface NetworkTraits {
  /** The one-way latency, in ms. */
  readonly latency?: number;
  /** The source address that servers see. */
  readonly from?: string;
}

export class SlowNetwork implements Disposable {
  readonly #latency: number;
  readonly #from: string;
  readonly #ends: (() => void)[] = [];

  constructor({ latency = 40, from = '127.0.0.1' }: NetworkTraits = {}) {
    this.#latency = latency;
    this.#from = from;
  }

  /** @returns a port that reaches the server at `port` with latency */
  async reach(port: number): Promise<number> {
    const server = createServer((near) => {
      const far = connect({ host: '127.0.0.1', port, localAddress: this.#from });
      pass(near, far, this.#latency);
      pass(far, near, this.#latency);
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    this.#ends.push(() => server.close());
    return (server.address() as AddressInfo).port;
  }

  [Symbol.dispose](): void {
    for (const end of this.#ends) end();
  }
}

function pass(from: Socket, to: Socket, latency: number): void {
  from.setNoDelay(true);
  // Even the shortest timer would lose a response that is followed by a close.
  if (latency === 0) from.pipe(to);
  else from.on('data', (data) => setTimeout(() => to.writable && to.write(data), latency));
  from.on('error', () => undefined);
  from.on('close', () => to.destroy());
}
