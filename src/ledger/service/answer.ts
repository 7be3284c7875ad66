/** What a request of the ledger is answered. */

export interface Answer {
  readonly status: number;
  /** Text as it is; whatever else as JSON. */
  readonly body: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** A request that is refused, with what to do about it. */
export class Refused extends Error {
  readonly answer: Answer;

  constructor(status: number, error: string, headers: Readonly<Record<string, string>> = {}) {
    super(error);
    this.answer = { status, body: { error }, headers };
  }
}

/** Seconds after which it is worth another try. */
export function later(status: 429 | 503, error: string): Refused {
  return new Refused(status, error, { 'retry-after': '1' });
}

export function noSuchLog(log: string): Refused {
  return new Refused(404, `there is no log ${log} yet; it begins with its first entry`);
}
