/**
 * Members of the example who pay each other and check that each acknowledged payment exists. Each payment has a unique
 * text, which every instance of either version must return.
 */
import { Pool } from 'undici';
import type { Transfer } from '../../../examples/community/community/transfers.ts';
import type { Session } from './session-load.ts';
import { LoadLoop } from '@holdfast/testing/load-loop';

/** A response that takes longer than this counts as failed, in ms. */
const ANSWER_TIMEOUT = 15_000;

interface Options {
  readonly url: string;
  readonly sessions: readonly Session[];
  /** A member's think time after each payment, in ms. */
  readonly think: number;
}

/** Goes on until it is ended. */
export class PaymentLoad extends LoadLoop {
  /** Descriptions of the wrong responses. */
  readonly failed: string[] = [];
  /** The texts of all acknowledged payments. */
  readonly paid: string[] = [];
  readonly #pool: Pool;

  constructor({ url, sessions, think }: Options) {
    super();
    const timeouts = { headersTimeout: ANSWER_TIMEOUT, bodyTimeout: ANSWER_TIMEOUT };
    this.#pool = new Pool(url, { connections: sessions.length, pipelining: 1, ...timeouts });
    for (const [at, session] of sessions.entries())
      this.repeat(async (round) => {
        const { email: to } = sessions[(at + 1) % sessions.length] ?? session;
        const memo = `payment ${round + 1} of ${session.email}`;
        if (await this.#pay(session, { to, cents: 1, memo })) await this.#lookFor(memo, session);
        await this.pause(think);
      });
  }

  override async end(): Promise<void> {
    await super.end();
    await this.#pool.destroy();
  }

  async #pay(session: Session, payment: { to: string; cents: number; memo: string }): Promise<boolean> {
    const answer = await this.#ask('POST', session, JSON.stringify(payment));
    if (answer.status !== 201) this.failed.push(`${payment.memo}: ${answer.status} ${answer.text}`);
    else this.paid.push(payment.memo);
    return answer.status === 201;
  }

  async #lookFor(memo: string, session: Session): Promise<void> {
    const { status, text } = await this.#ask('GET', session);
    const isThere = status === 200 && transfersIn(text).some((transfer) => transfer.memo === memo);
    if (!isThere) this.failed.push(`${memo} is not in ${status} ${text}`);
  }

  async #ask(
    method: 'GET' | 'POST',
    { email, token }: Session,
    body?: string,
  ): Promise<{ status: number; text: string }> {
    const headers = {
      'x-user': email,
      authorization: `Bearer ${token}`,
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    };
    try {
      const answer = await this.#pool.request({ method, path: '/transfers', headers, body: body ?? null });
      return { status: answer.statusCode, text: await answer.body.text() };
    } catch (error) {
      return { status: 0, text: String(error) };
    }
  }
}

function transfersIn(text: string): readonly Transfer[] {
  return (JSON.parse(text) as { transfers: readonly Transfer[] }).transfers;
}
