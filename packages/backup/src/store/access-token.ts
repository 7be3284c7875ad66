/** Gets an OAuth access token from a cloud's identity service (RFC 6749), and renews it before it expires. */
import { messageOf, OperationError, parseJson, valueAt } from '@holdfast/base';
import { StoreClient, TransientFailure, type ClientOptions, type StoreRequest } from './store-client.ts';

/** A token is renewed this many ms before it expires. */
const MARGIN = 300_000;

export interface TokenSource {
  request(): Promise<StoreRequest>;
  /** The metadata server of a machine or a pod is never reached through a proxy. */
  readonly isLocal: boolean;
  /** What to do if it gives no token. */
  readonly advice: string;
}

export interface BearerTokens {
  /** Returns the header `authorization`. */
  header(): Promise<string>;
  forget(): void;
}

export function bearerTokens(source: TokenSource, options: ClientOptions): BearerTokens {
  const client = new StoreClient(
    { ...options, location: 'the identity service', work: undefined, ...(source.isLocal && { env: {} }) },
    {
      authorize: ({ headers = {} }) => Promise.resolve(headers),
      errorIn: ({ text }) => /"error": ?"(\w+)"/.exec(text)?.[1],
      advice: [],
    },
  );
  let current: Promise<string> | undefined = undefined;
  let renewAt: number = 0;
  const fetchToken = async (): Promise<string> => {
    try {
      const fields = parseJson((await client.call(await source.request()))?.text);
      const token = valueAt(fields, 'access_token');
      if (typeof token !== 'string') throw new OperationError('the identity service has issued no token');
      renewAt = Date.now() + 1_000 * Number(valueAt(fields, 'expires_in') ?? 0) - MARGIN;
      return `Bearer ${token}`;
    } catch (error) {
      renewAt = 0;
      const message = `there are no credentials for ${options.location}: ${messageOf(error)}. ${source.advice}`;
      throw error instanceof TransientFailure ? new TransientFailure(message) : new OperationError(message);
    }
  };
  return {
    header() {
      // Requests that are sent meanwhile wait for the same token.
      if (current === undefined || Date.now() >= renewAt) {
        renewAt = Infinity;
        current = fetchToken();
      }
      return current;
    },
    forget() {
      // A token that is on its way is newer than the rejected one.
      if (renewAt !== Infinity) renewAt = 0;
    },
  };
}

export function formRequest(url: string, fields: Readonly<Record<string, string>>): StoreRequest {
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  return { method: 'POST', url, headers, body: Buffer.from(new URLSearchParams(fields).toString()) };
}
