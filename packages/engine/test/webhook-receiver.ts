/** A local receiver for the webhook and the heartbeat. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import type { AddressInfo } from 'node:net';
import type { Message } from '../src/controller/notify/message.ts';

/** Both URLs have it, and nothing that Holdfast prints may. */
export const URL_SECRET = 'T0K3N-of-the-receiver';

export class WebhookReceiver implements Disposable {
  /** The messages that it has accepted. */
  readonly messages: Message[] = [];
  heartbeats = 0;
  /** The status of its responses. */
  status = 200;
  /** The body of its responses. The default is the request's path. */
  reply: string | undefined;
  urls = { webhook: '', heartbeat: '' };
  readonly #server = createServer((request, response) => void this.#respond(request, response));

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { status } = this;
    const message = request.method === 'POST' ? ((await json(request)) as Message) : undefined;
    if (status === 200 && message !== undefined) this.messages.push(message);
    if (status === 200 && request.url?.startsWith('/heartbeat/') === true) this.heartbeats += 1;
    response.writeHead(status, { location: '/elsewhere' }).end(this.reply ?? request.url);
  }

  /** @param host one of this machine's own addresses */
  static async start(host = '127.0.0.1'): Promise<WebhookReceiver> {
    const receiver = new WebhookReceiver();
    await once(receiver.#server.listen(0, host), 'listening');
    const base = `http://${host}:${(receiver.#server.address() as AddressInfo).port}`;
    receiver.urls = {
      webhook: `${base}/webhook/${URL_SECRET}`,
      heartbeat: `${base}/heartbeat/${URL_SECRET}`,
    };
    return receiver;
  }

  /** Returns the event and the kind of each message about a problem. */
  get story(): string[] {
    return this.messages.flatMap(({ event, problem }) => (problem ? [`${event} ${problem.kind}`] : []));
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections();
  }
}
