/** Serves a `BackupServer` over HTTP. A method's request is JSON in the query, so that the body is free for a stream. */
import type { HttpBindings } from '@hono/node-server';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { Hono, type Context } from 'hono';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { messageOf } from '../../base/errors.ts';
import { MEMBER_HEADER } from '../agent/member-client.ts';
import type { BackupServer } from './backup-server.ts';

type Api = { Bindings: HttpBindings };

const JSON_METHODS = [
  'follow',
  'bridge',
  'baseResult',
  'omitted',
  'isMigrating',
  'commit',
  'discard',
  'describe',
] as const;

/** The caller must have authenticated the client, whose requests are then trusted. */
export function backupApi(server: BackupServer): Hono<Api> {
  const api = new Hono<Api>();
  api.onError((error, c) => c.text(messageOf(error), 503));
  for (const method of JSON_METHODS)
    api.post(`/${method}`, async (c) => c.body(JSON.stringify((await server[method](requestOf(c))) ?? null)));
  for (const method of ['readEvents', 'base', 'digest'] as const)
    api.post(`/${method}`, async (c) => send(c, await server[method](requestOf(c), closed(c)), server.id));
  api.post('/stage', async (c) => {
    const { folder } = requestOf(c) as { readonly folder?: string };
    await server.stage(folder === undefined ? c.env.incoming : { folder }, closed(c));
    return c.json(null);
  });
  for (const method of ['fence', 'position'] as const)
    api.post(`/${method}`, async (c) => c.body(JSON.stringify(await server.site[method](requestOf(c)))));
  api.post('/apply', async (c) => {
    // The request must survive a failure, so that the response can name it.
    const events = Readable.from(c.env.incoming.iterator({ destroyOnReturn: false }));
    await server.site.apply(requestOf(c), events, closed(c));
    return c.json(null);
  });
  return api;
}

function requestOf(c: Context<Api>): never {
  return JSON.parse(c.req.query('request') ?? '{}') as never;
}

function closed({ env }: Context<Api>): AbortSignal {
  const gone = new AbortController();
  env.outgoing.once('close', () => gone.abort());
  return gone.signal;
}

/** Node's own streams take half the CPU time of web streams. */
function send({ env: { outgoing } }: Context<Api>, stream: Readable, id: string): Response {
  outgoing.writeHead(200, { [MEMBER_HEADER]: id }).flushHeaders();
  // The client sees a connection that breaks.
  pipeline(stream, outgoing).catch(() => undefined);
  return RESPONSE_ALREADY_SENT;
}
