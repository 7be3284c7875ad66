/** A Service's address, which forwards each connection to one of its routers as kube-proxy would. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { HOST } from '@holdfast/router/testing/haproxy';

export class ServiceAddress {
  /** The routers that new connections go to, round-robin. */
  routers: readonly string[];
  port = 0;
  #turn = 0;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer((client) => this.#forward(client));

  readonly #target: number;

  /** @param target the routers' port */
  constructor(routers: readonly string[], target = 8080) {
    this.routers = routers;
    this.#target = target;
  }

  async start(): Promise<this> {
    this.#server.listen(0, HOST);
    await once(this.#server, 'listening');
    this.port = (this.#server.address() as AddressInfo).port;
    return this;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(client: Socket): void {
    const host = this.routers[(this.#turn += 1) % this.routers.length];
    if (host === undefined) {
      client.destroy();
      return;
    }
    const router = connect({ host, port: this.#target });
    for (const [from, to] of [
      [client, router],
      [router, client],
    ] as const) {
      this.#sockets.add(from);
      from.setNoDelay().pipe(to);
      from.on('error', () => to.destroy());
      from.on('close', () => this.#sockets.delete(from));
    }
  }
}
