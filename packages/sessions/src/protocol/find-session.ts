/** The optional `POST /find` of the handoff protocol, which asks an owner whether it has a user's session. */
import { parseJson } from '@holdfast/base';

interface FindRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  readonly timeoutMs: number;
}

export function findRequest(key: string, token: string): FindRequest {
  const headers = { authorization: `Bearer ${token}` };
  return { method: 'POST', path: '/find', headers, body: JSON.stringify({ key }), timeoutMs: 3_000 };
}

/** Returns undefined for any other response than the two that the protocol defines. */
export function isFound(body: string): boolean | undefined {
  const { found } = (parseJson(body) ?? {}) as { found?: unknown };
  return typeof found === 'boolean' ? found : undefined;
}
