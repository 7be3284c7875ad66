/** A network between servers that takes its time: what is on its way when one end dies never arrives. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export interface NetworkTraits {
  /** One way; ms. */
  readonly latency?: number;
  /** The address that servers see their clients come from. */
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

  /** @returns a port at which the server at `port` is reached slowly */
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
  // Even the shortest timer would lose an answer after which the connection is closed.
  if (latency === 0) from.pipe(to);
  else from.on('data', (data) => setTimeout(() => to.writable && to.write(data), latency));
  from.on('error', () => undefined);
  from.on('close', () => to.destroy());
}
