/** Requests to a router, at its own address or the Service's. */
import { Agent, request as httpRequest, type OutgoingHttpHeaders } from 'node:http';
import { think } from '@holdfast/testing/think';
import { LoadLoop } from '@holdfast/testing/load-loop';

export interface Answer {
  readonly status: number;
  readonly body: string;
}

export interface Ask {
  readonly host: string;
  readonly port?: number;
  readonly path?: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly agent?: Agent;
}

export function request({ host, port = 8080, path = '/', headers = {}, agent }: Ask): Promise<Answer> {
  return new Promise((resolve, reject) => {
    httpRequest({ host, port, path, headers, agent: agent ?? false }, (response) => {
      let body = '';
      response.setEncoding('utf8').on('data', (text: string) => (body += text));
      response.on('error', reject);
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body }));
    })
      .on('error', reject)
      .end();
  });
}

export interface LoadAsk extends Omit<Ask, 'agent' | 'headers'> {
  /** Whether each request uses a new connection. */
  readonly reconnects?: boolean;
}

/** Clients that send sequential requests until they are stopped, by default over keep-alive connections. */
export class KeepAliveLoad extends LoadLoop {
  readonly failures: string[] = [];
  /** The instances that served each client, in order and without repeats. */
  readonly served = new Map<string, string[]>();
  answered = 0;
  readonly #agents: Agent[] = [];

  constructor(ask: LoadAsk, users: readonly string[]) {
    super();
    for (const user of users) {
      const agent = new Agent({ keepAlive: ask.reconnects !== true, maxSockets: 1 });
      this.#agents.push(agent);
      this.repeat(async () => {
        const answer = await request({ ...ask, agent, headers: { 'x-user': user } }).catch(String);
        this.answered += 1;
        if (typeof answer === 'string') this.failures.push(answer);
        else if (answer.status !== 200) this.failures.push(`${answer.status} ${answer.body}`);
        else this.#note(user, answer.body);
        await think(users.length);
      });
    }
  }

  override async end(): Promise<void> {
    await super.end();
    for (const agent of this.#agents) agent.destroy();
  }

  #note(user: string, instance: string): void {
    const instances = this.served.get(user) ?? [];
    if (instances.at(-1) !== instance) instances.push(instance);
    this.served.set(user, instances);
  }
}
