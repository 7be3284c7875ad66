/** What clients can ask of the ledger, apart from following a log. */
import type { KeyObject } from 'node:crypto';
import { signCheckpoint, verifierKey } from '../checkpoint.ts';
import type { Receipt } from '../entry.ts';
import { receiptOf, rootOfHead, type LogHead, type LogReader } from '../log-reader.ts';
import { QueueFull, type AppendQueue, type Outcome, type Submission } from '../sequencer/append-queue.ts';
import { later, Refused, type Answer } from './answer.ts';
import type { News } from './news.ts';
import { logNamed, submissionOf, submissionsOf } from './submissions.ts';

export interface RouteParts {
  readonly queue: AppendQueue;
  readonly reader: LogReader;
  readonly news: News;
  readonly key: KeyObject;
  readonly origin: (log: string) => string;
  /** Why nothing can be appended just now. */
  readonly obstacle: () => string | undefined;
}

export interface Asked {
  readonly method: string;
  /** Below that of LEDGER_URL, without slashes around it. */
  readonly path: readonly string[];
  readonly query: URLSearchParams;
  /** Parsed JSON. */
  readonly body: () => Promise<unknown>;
}

/** How long a client waits for its number at most; ms. */
const ANSWER_WITHIN = 10_000;
/** So often a receipt is looked for although nobody has told of anything: another process may number entries; ms. */
const LOOK_EVERY = 250;
const MOST_READ = 1_000;

export class LedgerRoutes {
  readonly #parts: RouteParts;

  constructor(parts: RouteParts) {
    this.#parts = parts;
  }

  /** @throws Refused */
  async answer(asked: Asked): Promise<Answer> {
    const { method, path } = asked;
    const [root, name, part, about, ...rest] = path;
    if (root !== 'logs' || rest.length > 0) throw nothingHere();
    if (part === undefined && method !== 'GET') throw nothingHere();
    if (name === undefined) return this.#logs();
    const log = logNamed(name);
    if (part === undefined) return this.#about(log);
    const route = about === undefined ? `${method} ${part}` : `${method} ${part}/*`;
    return this.#part(route, { log, about, asked });
  }

  async #part(
    route: string,
    { log, about = '', asked }: { log: string; about: string | undefined; asked: Asked },
  ): Promise<Answer> {
    const { query, body } = asked;
    switch (route) {
      case 'POST entries':
        return this.#append(submissionOf(log, await body()));
      case 'POST batch':
        return this.#appendAll(submissionsOf(log, await body()));
      case 'GET entries':
        return this.#read(log, query);
      case 'GET entries/*':
        return this.#entry(log, wholeNumber(about, 'the number of an entry'));
      case 'DELETE entries/*':
        return this.#erase(log, wholeNumber(about, 'the number of an entry'));
      case 'GET receipts/*':
        return this.#receipt(log, about, numberIn(query, 'wait') ?? 0);
      case 'GET checkpoint':
        return { status: 200, body: await this.#checkpoint(await this.#head(log), numberIn(query, 'size')) };
      case 'GET proof':
        return this.#prove(log, query);
      case 'GET consistency':
        return this.#proveConsistency(log, query);
      default:
        throw nothingHere();
    }
  }

  async #logs(): Promise<Answer> {
    const logs = await this.#parts.reader.heads();
    return { status: 200, body: { logs: logs.map(({ log, size, time }) => ({ log, size, time })) } };
  }

  async #about(log: string): Promise<Answer> {
    const { size, time } = await this.#head(log);
    const { origin, key } = this.#parts;
    return { status: 200, body: { log, size, time, publicKey: verifierKey(origin(log), key) } };
  }

  async #append(submission: Submission): Promise<Answer> {
    const [outcome] = await this.#outcomes([submission]);
    const { status, ...result } = resultOf(outcome);
    if (status === 503) throw later(status, String(result['error']));
    return { status, body: result };
  }

  async #appendAll(submissions: readonly Submission[]): Promise<Answer> {
    const outcomes = await this.#outcomes(submissions);
    return { status: 200, body: { results: outcomes.map(resultOf) } };
  }

  async #outcomes(submissions: readonly Submission[]): Promise<Outcome[]> {
    const obstacle = this.#parts.obstacle();
    if (obstacle !== undefined) throw later(503, obstacle);
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(
      () =>
        late.reject(
          later(
            503,
            'the database is slow or away: it is not known yet whether this was appended; send it again, with the same key',
          ),
        ),
      ANSWER_WITHIN,
    );
    try {
      return await Promise.race([Promise.all(this.#parts.queue.add(submissions)), late.promise]);
    } catch (error) {
      throw error instanceof QueueFull ? later(429, error.message) : error;
    } finally {
      clearTimeout(timer);
    }
  }

  async #read(log: string, query: URLSearchParams): Promise<Answer> {
    const from = numberIn(query, 'from') ?? 1;
    const most = Math.min(numberIn(query, 'limit') ?? MOST_READ, MOST_READ);
    return { status: 200, body: { entries: await this.#parts.reader.page(log, from, most) } };
  }

  async #entry(log: string, seq: number): Promise<Answer> {
    const [entry] = await this.#parts.reader.entries(log, seq, 1);
    if (entry?.seq !== seq) throw new Refused(404, `the log ${log} has no entry ${seq} yet`);
    return { status: 200, body: entry };
  }

  async #erase(log: string, seq: number): Promise<Answer> {
    if (!(await this.#parts.reader.erase(log, seq)))
      throw new Refused(404, `the log ${log} has no entry ${seq} yet`);
    return this.#entry(log, seq);
  }

  /** @param wait seconds that it may take until the entry has its number */
  async #receipt(log: string, key: string, wait: number): Promise<Answer> {
    const { queue, reader, news } = this.#parts;
    const end = Date.now() + Math.min(wait * 1_000, ANSWER_WITHIN);
    queue.wake();
    let receipt: Receipt | undefined;
    const look = async (): Promise<'later' | 'over'> => {
      receipt = await reader.receipt(log, key);
      return receipt === undefined && Date.now() < end ? 'later' : 'over';
    };
    await news.watch(log, look, () => Math.min(LOOK_EVERY, Math.max(0, end - Date.now())));
    if (receipt !== undefined) return { status: 200, body: receipt };
    throw new Refused(404, `the log ${log} has no entry with this key yet`);
  }

  async #prove(log: string, query: URLSearchParams): Promise<Answer> {
    const head = await this.#head(log);
    const seq = numberIn(query, 'seq') ?? head.size;
    const size = sizeWithin(head, numberIn(query, 'size'));
    if (seq < 1 || seq > size)
      throw new Refused(404, `the log ${log} has no entry ${seq} among its first ${size}`);
    const proofs = this.#parts.reader.proofs(log, head.tree);
    const [[entry], path, checkpoint] = await Promise.all([
      this.#parts.reader.entries(log, seq, 1),
      proofs.inclusion(seq - 1, size),
      this.#checkpoint(head, size, proofs),
    ]);
    return {
      status: 200,
      body: { receipt: entry && receiptOf(log, entry), path: path.map(encoded), checkpoint },
    };
  }

  async #proveConsistency(log: string, query: URLSearchParams): Promise<Answer> {
    const head = await this.#head(log);
    const size = sizeWithin(head, numberIn(query, 'size'));
    const earlier = numberIn(query, 'from') ?? 0;
    if (earlier > size)
      throw new Refused(404, `the log ${log} has no ${earlier} entries among its first ${size}`);
    const proofs = this.#parts.reader.proofs(log, head.tree);
    const [path, checkpoint] = await Promise.all([
      proofs.consistency(earlier, size),
      this.#checkpoint(head, size, proofs),
    ]);
    return { status: 200, body: { path: path.map(encoded), checkpoint } };
  }

  async #checkpoint(
    head: LogHead,
    wanted: number | undefined,
    proofs = this.#parts.reader.proofs(head.log),
  ): Promise<string> {
    const size = sizeWithin(head, wanted);
    const root = size === head.size ? rootOfHead(head) : await proofs.root(size);
    return signCheckpoint({ origin: this.#parts.origin(head.log), size, root }, this.#parts.key);
  }

  async #head(log: string): Promise<LogHead> {
    const head = await this.#parts.reader.head(log);
    if (head === undefined)
      throw new Refused(404, `there is no log ${log} yet; it begins with its first entry`);
    return head;
  }
}

/** Each result of a batch says by itself what has become of its entry. */
function resultOf(outcome: Outcome | undefined): {
  readonly status: number;
  readonly [key: string]: unknown;
} {
  switch (outcome?.kind) {
    case 'numbered':
      return { status: 200, ...outcome.receipt };
    case 'conflict':
      return { status: 409, error: 'this key has another payload already' };
    case 'elsewhere':
      return {
        status: 503,
        error: 'another process of the ledger works now; send it again, with the same key',
      };
    case 'busy':
    case undefined:
      return { status: 503, error: 'a transaction that is still open has the same key; send it again' };
  }
}

function sizeWithin({ log, size }: LogHead, wanted = size): number {
  if (wanted <= size) return wanted;
  throw new Refused(404, `the log ${log} has ${size} entries so far, not ${wanted}`);
}

function nothingHere(): Refused {
  return new Refused(404, 'there is nothing here; docs/ledger.md says what can be asked');
}

function numberIn(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name);
  return text === null ? undefined : wholeNumber(text, name);
}

/** @throws Refused */
export function wholeNumber(text: string, what: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new Refused(400, `${what}: expected a whole number`);
}

function encoded(hash: Buffer): string {
  return hash.toString('base64');
}
