/**
 * The peer instance in a check. It accepts imports and copies as docs/internals/session-handoff-protocol.md describes, and can delay its
 * responses.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { jsonLines, readText } from '../http/body.ts';
import type { CarriedSession, ReplicationMessage } from '../messages.ts';
import type { Member } from '../protocol/handoff-table.ts';
import { readCopy, readImport } from '../http/wire.ts';

/** Its replica of one slot. */
interface Copied {
  isComplete: boolean;
  readonly sessions: Map<string, string>;
}

/** A user request that was forwarded to it. */
export interface Forwarded {
  readonly under: string | undefined;
  readonly hasToken: boolean;
}

interface Answer {
  readonly status: number;
  readonly body: unknown;
}

export class CheckPeer implements AsyncDisposable {
  readonly member: Member;
  readonly imported = new Map<string, CarriedSession>();
  readonly forwarded: Forwarded[] = [];
  /** The protocol violations that it has received. */
  readonly problems: string[] = [];
  /** The sequence numbers of all copies, including heartbeats. */
  readonly sequences: number[] = [];
  /** The newest table in its encoded form, which the harness sets. */
  table: { readonly epoch: number; readonly text: string } = { epoch: 0, text: '' };
  readonly #copied = new Map<number, Copied>();
  readonly #server: Server;
  readonly #token: string;
  #held: (() => void)[] | undefined;

  private constructor(server: Server, host: string, token: string) {
    const url = `http://${host.includes(':') ? `[${host}]` : host}:${(server.address() as AddressInfo).port}`;
    this.member = { id: 'check-other', incarnation: 'the other instance of the check', url, http: url };
    this.#server = server;
    this.#token = token;
    server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      void this.#serve(request, response);
    });
  }

  /** @param host the address at which the checked instance can reach this one */
  static async start(host: string, token: string): Promise<CheckPeer> {
    const server = createServer().listen(0, host);
    await once(server, 'listening');
    return new CheckPeer(server, host, token);
  }

  /** Returns the JSON of a replicated session, once the slot's full copy is complete. */
  copyOf(slot: number, key: string): string | undefined {
    const copied = this.#copied.get(slot);
    return copied?.isComplete === true ? copied.sessions.get(key) : undefined;
  }

  forgetCopies(): void {
    this.#copied.clear();
  }

  /** Keeps accepting copies, but withholds the responses until `giveAnswers`. */
  holdAnswers(): void {
    this.#held ??= [];
  }

  giveAnswers(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const answer of held) answer();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { status, body } = await this.#answer(request).catch((error: unknown): Answer => {
      const message = error instanceof Error ? error.message : String(error);
      this.problems.push(`${request.method} ${request.url}: ${message}`);
      return { status: 400, body: { error: message } };
    });
    const answer = (): void => void response.writeHead(status).end(JSON.stringify(body));
    if (this.#held === undefined || request.url !== '/copy') answer();
    else this.#held.push(answer);
  }

  async #answer(request: IncomingMessage): Promise<Answer> {
    const route = `${request.method} ${request.url}`;
    const isProtocol = ['GET /table', 'PUT /table', 'POST /copy', 'POST /import'].includes(route);
    if (!isProtocol) return this.#forwarded(request);
    if (request.headers.authorization !== `Bearer ${this.#token}`) throw new Error('the token is missing');
    if (route === 'POST /copy') return this.#takeCopy((await readCopy(jsonLines(request))).body);
    if (route === 'POST /import') {
      const { slots, sessions } = (await readImport(jsonLines(request))).body;
      for (const slot of slots) this.#copied.set(slot, { isComplete: true, sessions: new Map() });
      for (const session of sessions) {
        this.imported.set(session.key, session);
        this.#copied.get(session.slot)?.sessions.set(session.key, session.text);
      }
      return { status: 200, body: { sessions: sessions.length } };
    }
    await readText(request);
    const { epoch, text } = this.table;
    return { status: 200, body: request.method === 'GET' ? (JSON.parse(text) as unknown) : { epoch } };
  }

  #forwarded({ headers }: IncomingMessage): Answer {
    const under = headers['holdfast-forwarded'];
    const hasToken = headers['authorization-holdfast'] === `Bearer ${this.#token}`;
    this.forwarded.push({ under: under?.toString(), hasToken });
    return { status: 200, body: 'forwarded' };
  }

  #takeCopy({ sequence, entries }: ReplicationMessage): Answer {
    if (sequence <= (this.sequences.at(-1) ?? 0)) return { status: 409, body: { epoch: this.table.epoch } };
    this.sequences.push(sequence);
    const refused = new Map<number, number>();
    for (const entry of entries) this.#takeEntry(entry, refused);
    return { status: 200, body: { epoch: this.table.epoch, refused: Object.fromEntries(refused) } };
  }

  #takeEntry(entry: ReplicationMessage['entries'][number], refused: Map<number, number>): void {
    switch (entry.type) {
      case 'whole':
        for (const slot of entry.slots) this.#copied.set(slot, { isComplete: false, sessions: new Map() });
        return;
      case 'complete':
        for (const slot of entry.slots)
          this.#begun(slot, entry.term, refused, (copied) => {
            copied.isComplete = true;
          });
        return;
      case 'deleted':
        return this.#begun(entry.slot, entry.term, refused, ({ sessions }) => sessions.delete(entry.key));
      case 'session': {
        const { slot, key, text } = entry.session;
        return this.#begun(slot, entry.term, refused, ({ sessions }) => sessions.set(key, text));
      }
    }
  }

  /** Applies an entry, or rejects it if no full copy of the slot has begun. */
  #begun(slot: number, term: number, refused: Map<number, number>, keep: (copied: Copied) => unknown): void {
    const copied = this.#copied.get(slot);
    if (copied === undefined) refused.set(slot, term);
    else keep(copied);
  }
}
