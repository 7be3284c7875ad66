/** A proxy between servers that records all traffic. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export class Wiretap implements Disposable {
  readonly #heard: Buffer[] = [];
  readonly #ends: (() => void)[] = [];

  /** @returns a port that reaches the server at `port` through the recorder */
  async reach(port: number): Promise<number> {
    const server = createServer((near) => {
      const far = connect({ host: '127.0.0.1', port });
      this.#pass(near, far);
      this.#pass(far, near);
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    this.#ends.push(() => server.close());
    return (server.address() as AddressInfo).port;
  }

  hasHeard(text: string): boolean {
    return Buffer.concat(this.#heard).includes(text);
  }

  #pass(from: Socket, to: Socket): void {
    from.on('data', (data: Buffer) => this.#heard.push(data));
    from.on('error', () => undefined);
    from.on('close', () => to.destroy());
    from.pipe(to);
  }

  [Symbol.dispose](): void {
    for (const end of this.#ends) end();
  }
}
