/**
 * A member who pays another repeatedly, with a unique key for each payment. Afterwards it is known which payments were
 * acknowledged, and whether each exists exactly once.
 */
import { randomUUID } from 'node:crypto';
import { until } from '@holdfast/testing/until';
import { logIn } from '../../machine/example/session-load.ts';
import { LoadLoop } from '@holdfast/testing/load-loop';
import { PASSWORD } from './members.ts';

const PAUSE_MS = 50;
const ANSWER_WITHIN_MS = 2_000;
const PAID_WITHIN_MS = 180_000;

export class Writer extends LoadLoop {
  /** Keys of the payments that were acknowledged. */
  readonly acknowledged: string[] = [];
  /** The longest time between two acknowledgements, in ms. */
  longestGap = 0;
  /** All that was not acknowledged. */
  readonly refused: string[] = [];
  /** When the last of those was sent, in ms since the epoch. */
  lastRefusedAt = 0;
  /** What all its keys begin with. */
  readonly prefix = `payment-${randomUUID().slice(0, 8)}-`;

  readonly #answerWithin: number;

  private constructor(url: string, token: string, to: string, answerWithin: number) {
    super();
    this.#answerWithin = answerWithin;
    let last = performance.now();
    this.repeat(async (round) => {
      const key = `${this.prefix}${round}`;
      const sentAt = Date.now();
      if (await this.#pay(url, token, { to, cents: 1, memo: key }, key)) {
        this.longestGap = Math.max(this.longestGap, performance.now() - last);
        last = performance.now();
        this.acknowledged.push(key);
      } else this.lastRefusedAt = sentAt;
      await this.pause(PAUSE_MS);
    });
  }

  /** @param from must stay logged in only for its token, which every community instance accepts */
  static async start(
    url: string,
    from: string,
    to: string,
    answerWithin = ANSWER_WITHIN_MS,
  ): Promise<Writer> {
    const [session] = await logIn(url, [from], PASSWORD);
    return new Writer(url, session?.token ?? '', to, answerWithin);
  }

  /** Waits for a dozen more acknowledged payments. */
  untilPaid(): Promise<void> {
    const count = this.acknowledged.length + 12;
    return until('payments are made', PAID_WITHIN_MS, () =>
      Promise.resolve(this.acknowledged.length >= count),
    );
  }

  async #pay(url: string, token: string, body: object, key: string): Promise<boolean> {
    try {
      const response = await fetch(`${url}/transfers`, {
        method: 'POST',
        headers: {
          authorization: `Bearer ${token}`,
          'content-type': 'application/json',
          'idempotency-key': key,
        },
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(this.#answerWithin),
      });
      const text = await response.text();
      if (response.status !== 201) this.refused.push(`${response.status} ${text.slice(0, 100)}`);
      return response.status === 201;
    } catch (error) {
      this.refused.push(String(error));
      return false;
    }
  }
}
