/** Clients for a router under test: single requests, and a load that runs until it is stopped. */
import { Agent, request as httpRequest } from 'node:http';
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import { HOST } from './haproxy.ts';
import { think } from '@holdfast/testing/think';
import { LoadLoop } from '@holdfast/testing/load-loop';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Header values are sent as UTF-8 bytes, which Node.js represents as one character for each byte. */
export const asHeader = (key: string): string => Buffer.from(key, 'utf8').toString('latin1');

export interface Ask {
  /** The default is this machine. */
  readonly host?: string;
  readonly path?: string;
  readonly method?: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly agent?: Agent;
}

export function ask(
  port: number,
  { host = HOST, path = '/', method = 'GET', headers = {}, agent }: Ask,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const options = { host, port, path, method, headers, agent: agent ?? false };
    const outgoing = httpRequest(options, (response) => {
      let body = '';
      response.setEncoding('utf8').on('data', (text: string) => (body += text));
      response.on('end', () =>
        resolve({ status: response.statusCode ?? 0, headers: response.headers, body }),
      );
      response.on('error', reject);
    });
    outgoing.on('error', reject).end();
  });
}

export const askAs = (port: number, user: string, more: Ask = {}): Promise<Answer> =>
  ask(port, { ...more, headers: { 'x-user': asHeader(user), ...more.headers } });

/** Independent users that send sequential requests, over keep-alive connections or a new one each time. */
export class Load extends LoadLoop {
  /** Every outcome other than a 200 response. */
  readonly failures: string[] = [];
  /** The instances that served each user, in order and without repeats. */
  readonly served = new Map<string, string[]>();
  answered = 0;
  readonly #agent: Agent;

  constructor(
    port: number,
    users: readonly string[],
    { keepAlive = true, ...where }: Pick<Ask, 'host' | 'path'> & { readonly keepAlive?: boolean } = {},
  ) {
    super();
    this.#agent = new Agent({ keepAlive });
    for (const user of users)
      this.repeat(async () => {
        const answer = await askAs(port, user, { ...where, agent: this.#agent }).catch(String);
        if (typeof answer === 'string') this.failures.push(answer);
        else if (answer.status !== 200) this.failures.push(`${answer.status} ${answer.body}`);
        else this.#note(user, answer.body);
        await think(users.length);
      });
  }

  override async end(): Promise<void> {
    await super.end();
    this.#agent.destroy();
  }

  #note(user: string, instance: string): void {
    this.answered += 1;
    const instances = this.served.get(user) ?? [];
    if (instances.at(-1) !== instance) instances.push(instance);
    this.served.set(user, instances);
  }
}
