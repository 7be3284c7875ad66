/**
 * The server side of a small RPC protocol. Each call has an id and is resent until its result is ready. It therefore
 * runs exactly once whatever happens to a connection, and no connection stays idle for long.
 */
import { Hono } from 'hono';
import { isSameSecret } from '../../base/digest.ts';
import { messageOf, UserError } from '../../base/errors.ts';
import { sleep } from '../../base/sleep.ts';

/** The callable functions, by name. */
export type Calls = object;

export interface Call {
  readonly name: string;
  readonly argument?: unknown;
}

export type CallResult =
  | { readonly result: unknown }
  | { readonly error: string; readonly kind: 'user' | 'operation' };

export const CALL_TOKEN = 'x-holdfast-token';

/** After this many ms without a result, the server responds with 204 and the client asks again. */
const PATIENCE = 4_000;

/** @param heard is called for each authenticated request */
export function callsApi(
  calls: Calls,
  { token, heard }: { readonly token: string; readonly heard: () => void },
): Hono {
  const results = new Map<string, Promise<CallResult>>();
  const api = new Hono();
  api.use(async (c, next) => {
    if (!isSameSecret(c.req.header(CALL_TOKEN) ?? '', token))
      return c.json({ error: 'the token is wrong' }, 401);
    heard();
    return next();
  });
  api.post('/calls/:id', async (c) => {
    const id = c.req.param('id');
    const call = await c.req.json<Call>();
    const result = results.get(id) ?? carriedOut(calls, call);
    results.set(id, result);
    const waited = new AbortController();
    const late = sleep(PATIENCE, waited.signal);
    const found = await Promise.race([result, late]);
    waited.abort();
    return found === undefined ? c.body(null, 204) : c.json(found);
  });
  return api;
}

async function carriedOut(calls: Calls, { name, argument }: Call): Promise<CallResult> {
  const called = Object.hasOwn(calls, name) ? (calls as Record<string, unknown>)[name] : undefined;
  if (typeof called !== 'function') return { error: `there is no call ${name}`, kind: 'operation' };
  try {
    return { result: ((await called(argument)) as unknown) ?? null };
  } catch (error) {
    return { error: messageOf(error), kind: error instanceof UserError ? 'user' : 'operation' };
  }
}
