/** The HTTP client for other instances. Every failure counts as a missing response, which the protocol tolerates. */
import { Agent } from 'node:http';
import { parseJson, valueAt } from '@holdfast/base';
import type { ReplicationMessage, ReplicationResponse, SessionImport } from '../messages.ts';
import { parse } from './body.ts';
import { sendMessage, type ProtocolResponse } from '../protocol/send-message.ts';
import { isAboutEpoch, type TableEncodings } from '../protocol/table-encodings.ts';
import { copyLines, importLines } from './wire.ts';

/**
 * One attempt must be long enough for a merely slow backup owner, or no write would ever be acknowledged. Two attempts
 * fit into a write's timeout.
 */
const COPY_TIMEOUT_MS = 2400;
const TABLE_TIMEOUT_MS = 2000;
const IMPORT_TIMEOUT_MS = 30_000;

/** The run id and handoff URL of another instance. */
export interface PeerAddress {
  readonly incarnation: string;
  readonly url: string;
}

interface Message {
  readonly url: string;
  readonly method: 'GET' | 'PUT' | 'POST';
  readonly path: string;
  readonly body?: string;
  readonly timeoutMs: number;
}

export class PeerClient {
  readonly #token: string;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 8 });

  constructor(token: string) {
    this.#token = token;
  }

  close(): void {
    this.#agent.destroy();
  }

  /** Returns undefined if there was no response, or the peer already had a newer copy. */
  async copy(peer: PeerAddress, copy: ReplicationMessage): Promise<ReplicationResponse | undefined> {
    const body = copyLines(copy, peer.incarnation);
    return readCopyAnswer(
      await this.#send({ url: peer.url, method: 'POST', path: '/copy', body, timeoutMs: COPY_TIMEOUT_MS }),
    );
  }

  /** Returns whether the peer has stored it. The id in the response proves that the peer knows this optional request. */
  async preCopy(peer: PeerAddress, sessions: SessionImport): Promise<boolean> {
    const body = importLines(sessions, peer.incarnation);
    const text = await this.#send({
      url: peer.url,
      method: 'POST',
      path: '/pre-copy',
      body,
      timeoutMs: COPY_TIMEOUT_MS,
    });
    return valueAt(parseJson(text), 'preCopy') === sessions.preCopy;
  }

  /** Returns whether the peer confirmed the whole import. */
  async import(peer: PeerAddress, sessions: SessionImport): Promise<boolean> {
    const body = importLines(sessions, peer.incarnation);
    const message = { method: 'POST', path: '/import', body, timeoutMs: IMPORT_TIMEOUT_MS } as const;
    return (await this.#send({ url: peer.url, ...message })) !== undefined;
  }

  /** Returns whether the peer confirmed the newest table. */
  async sendTable(url: string, newest: () => TableEncodings | undefined): Promise<boolean> {
    const tell = (body: string): Promise<ProtocolResponse | undefined> =>
      this.#ask({ url, method: 'PUT', path: '/table', body, timeoutMs: TABLE_TIMEOUT_MS });
    const changes = newest()?.changes;
    if (changes !== undefined) {
      const answer = await tell(changes);
      if (answer === undefined || isAboutEpoch(answer.status)) return answer?.status === 200;
    }
    const whole = newest()?.whole;
    return whole !== undefined && (await tell(whole))?.status === 200;
  }

  /** Returns the peer's encoded table. */
  askTable(url: string): Promise<string | undefined> {
    return this.#send({ url, method: 'GET', path: '/table', timeoutMs: TABLE_TIMEOUT_MS });
  }

  /** Returns the body of a 200 response, and otherwise undefined. */
  async #send(message: Message): Promise<string | undefined> {
    const answer = await this.#ask(message);
    return answer?.status === 200 ? answer.text : undefined;
  }

  #ask({ url, method, path, body, timeoutMs }: Message): Promise<ProtocolResponse | undefined> {
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': 'application/x-ndjson' };
    const message = { url: `${url}${path}`, method, headers, body, timeoutMs };
    return sendMessage(this.#agent, message).catch(() => undefined);
  }
}

function readCopyAnswer(text: string | undefined): ReplicationResponse | undefined {
  if (text === undefined) return undefined;
  const answer = parse(text) as { readonly epoch?: unknown; readonly refused?: unknown } | null;
  if (typeof answer?.epoch !== 'number') return undefined;
  const refused = Object.entries(answer.refused ?? {}).map(
    ([slot, term]) => [Number(slot), Number(term)] as const,
  );
  return { epoch: answer.epoch, refused: new Map(refused) };
}
