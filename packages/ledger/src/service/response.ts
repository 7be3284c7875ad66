/** The ledger's HTTP responses. */

export interface LedgerResponse {
  readonly status: number;
  /** A string is sent as text, and anything else as JSON. */
  readonly body: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** An error that becomes an HTTP response. */
export class HttpError extends Error {
  readonly answer: LedgerResponse;

  constructor(status: number, error: string, headers: Readonly<Record<string, string>> = {}) {
    super(error);
    this.answer = { status, body: { error }, headers };
  }
}

/** Returns an error that tells the client to retry after one second. */
export function retryLater(status: 429 | 503, error: string): HttpError {
  return new HttpError(status, error, { 'retry-after': '1' });
}

export function noSuchLog(log: string): HttpError {
  return new HttpError(404, `there is no log ${log} yet; it begins with its first entry`);
}
