/**
 * Members who keep using the example, and the checker of their sessions. The login service counts each session's calls
 * in memory. Every member knows the next count, or the few that are possible after failed requests, so a session that
 * was lost, recreated or duplicated shows at once.
 */
import { Pool } from 'undici';
import { LoadLoop } from '@holdfast/testing/load-loop';

export interface Session {
  readonly email: string;
  readonly token: string;
  /** The instance that has it in its memory. */
  readonly instance: string;
  /** How often it has been used. */
  readonly calls: number;
}

/** A session, and how many requests since its last answer may have counted, though they failed. */
type Used = Session & { readonly unanswered?: number };

export interface Finding {
  readonly email: string;
  /** When the answer came; ms since the epoch. */
  readonly at: number;
  /** When the request that failed was sent. */
  readonly sentAt: number;
  /** Where the session was last seen. */
  readonly instance: string;
  readonly text: string;
}

export interface LoadOptions {
  readonly url: string;
  readonly sessions: readonly Session[];
  /** A member's think time, in ms. */
  readonly think: number;
  /** Each request opens a connection. */
  readonly isUnpooled?: boolean;
  /** A response that takes longer counts as failed, in ms. */
  readonly timeout?: number;
  /** A request that has failed may still count later, as one that a frozen router had received does. */
  readonly mayArriveLate?: boolean;
}

const CONNECTIONS = 200;
/** A response that takes longer than this counts as failed, in ms. */
const ANSWER_TIMEOUT = 15_000;
/** Login lets at most a hundred wait for their password to be checked. */
const LOG_INS_AT_ONCE = 50;

/** Logs members in, some at a time. @throws when one is refused. */
export async function logIn(url: string, emails: readonly string[], password: string): Promise<Session[]> {
  const pool = connect(url);
  const waiting = [...emails];
  const sessions: Session[] = [];
  const worker = async (): Promise<void> => {
    for (let email = waiting.pop(); email !== undefined; email = waiting.pop())
      sessions.push(await openSession(pool, email, password));
  };
  try {
    await Promise.all(Array.from({ length: LOG_INS_AT_ONCE }, worker));
  } finally {
    await pool.destroy();
  }
  return sessions;
}

/** Runs until it is stopped. A member whose session is lost stops, because later requests would show nothing new. */
export class SessionLoad extends LoadLoop {
  /** Broken connections, and answers other than 2xx that do not say that the session is gone. */
  readonly failed: Finding[] = [];
  /** Sessions that are gone, or whose number of calls is not the one that must come next. */
  readonly lost: Finding[] = [];
  #answered = 0;
  readonly #sessions = new Map<string, Session>();
  readonly #pool: Pool;
  readonly #reset: boolean;
  readonly #mayArriveLate: boolean;

  constructor({ url, sessions, think, isUnpooled = false, timeout, mayArriveLate = false }: LoadOptions) {
    super();
    this.#pool = connect(url, timeout);
    this.#reset = isUnpooled;
    this.#mayArriveLate = mayArriveLate;
    for (const [index, first] of sessions.entries()) {
      let session: Used | undefined = first;
      this.#sessions.set(first.email, first);
      const step = async (): Promise<void> => {
        session &&= await this.#useSession(session);
        await this.pause(think / 2);
        if (!this.isOver && session !== undefined) await this.#readBalance(session);
        await this.pause(think / 2);
      };
      this.repeat(step, (index / sessions.length) * think);
    }
  }

  /** Requests with the right answer so far. */
  get answered(): number {
    return this.#answered;
  }

  /** The sessions as last seen, those that are lost left out. */
  get sessions(): readonly Session[] {
    return [...this.#sessions.values()];
  }

  override async end(): Promise<void> {
    await super.end();
    await this.#pool.destroy();
  }

  /** @returns the session after one more call; undefined once it is lost */
  async #useSession(session: Used): Promise<Used | undefined> {
    const answer = await this.#get('/login/session', session);
    if (answer.status === 401) return this.#lose(session, `gone: ${answer.text}`);
    if (answer.status !== 200) {
      this.failed.push(finding(session, `/login/session: ${answer.status} ${answer.text}`, answer.sentAt));
      return { ...session, unanswered: (session.unanswered ?? 0) + 1 };
    }
    const next = JSON.parse(answer.text) as Session;
    const more = next.calls - session.calls - 1;
    if (more < 0 || more > (session.unanswered ?? 0))
      return this.#lose(session, `call ${session.calls + 1} came back as ${next.calls} at ${next.instance}`);
    this.#answered++;
    this.#sessions.set(next.email, next);
    return this.#mayArriveLate ? { ...next, unanswered: (session.unanswered ?? 0) - more } : next;
  }

  async #readBalance(session: Session): Promise<void> {
    const { status, text, sentAt } = await this.#get('/balance', session);
    const isOwn = status === 200 && (JSON.parse(text) as { email: string }).email === session.email;
    if (isOwn) this.#answered++;
    else this.failed.push(finding(session, `/balance: ${status} ${text}`, sentAt));
  }

  #lose(session: Session, text: string): undefined {
    this.lost.push(finding(session, text));
    this.#sessions.delete(session.email);
  }

  async #get(
    path: string,
    { email, token }: Session,
  ): Promise<{ status: number; text: string; sentAt: number }> {
    const sentAt = Date.now();
    const headers = { 'x-user': email, authorization: `Bearer ${token}` };
    try {
      const { statusCode, body } = await this.#pool.request({
        method: 'GET',
        path,
        headers,
        reset: this.#reset,
      });
      return { status: statusCode, text: await body.text(), sentAt };
    } catch (error) {
      return { status: 0, text: String(error), sentAt };
    }
  }
}

function connect(url: string, timeout = ANSWER_TIMEOUT): Pool {
  return new Pool(url, {
    connections: CONNECTIONS,
    pipelining: 1,
    connectTimeout: timeout,
    headersTimeout: timeout,
    bodyTimeout: timeout,
  });
}

async function openSession(pool: Pool, email: string, password: string): Promise<Session> {
  const { statusCode, body } = await pool.request({
    method: 'POST',
    path: '/login/session',
    headers: { 'x-user': email, 'content-type': 'application/json' },
    body: JSON.stringify({ email, password }),
  });
  const text = await body.text();
  if (statusCode !== 201) throw new Error(`${email} could not log in: ${statusCode} ${text}`);
  return JSON.parse(text) as Session;
}

function finding({ email, instance }: Session, text: string, sentAt = Date.now()): Finding {
  return { email, instance, at: Date.now(), sentAt, text };
}
