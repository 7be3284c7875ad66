/**
 * Serves calls over a connection that may break. Each call has an id and is resent until its result is ready. It therefore
 * runs exactly once whatever happens to a connection, and no connection stays idle for long.
 */
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { Hono } from 'hono';
import { isSameSecret, messageOf, sleep } from '@holdfast/base';
import { serve } from '@holdfast/base/calls';

export const CALL_TOKEN = 'x-holdfast-token';

/** After this many ms without a result, the server responds with 204 and the client asks again. */
const PATIENCE = 4_000;

/** @param heard is called for each authenticated request */
export function callsApi(
  calls: object,
  { token, heard }: { readonly token: string; readonly heard: () => void },
): Hono {
  const server = serve(calls);
  const run = async (call: Buffer): Promise<string> => {
    const output = new PassThrough();
    // A call outlives its connection, so nothing cancels it.
    const served = server(Readable.from([call]), output, new AbortController().signal);
    return (await Promise.all([text(output), served]))[0];
  };
  const results = new Map<string, Promise<string>>();
  const api = new Hono().onError((error, c) => c.text(messageOf(error), 400));
  api.use(async (c, next) => {
    if (!isSameSecret(c.req.header(CALL_TOKEN) ?? '', token))
      return c.json({ error: 'the token is wrong' }, 401);
    heard();
    return next();
  });
  api.post('/calls/:id', async (c) => {
    const id = c.req.param('id');
    const call = Buffer.from(await c.req.arrayBuffer());
    const result = results.getOrInsertComputed(id, () => run(call));
    const waited = new AbortController();
    const late = sleep(PATIENCE, waited.signal);
    const found = await Promise.race([result, late]);
    waited.abort();
    return found === undefined ? c.body(null, 204) : c.text(found);
  });
  return api;
}
