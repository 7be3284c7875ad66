/** The dashboard's HTTP server, on loopback. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { getRequestListener } from '@hono/node-server';
import { Hono, type Context } from 'hono';
import { getMimeType } from 'hono/utils/mime';
import * as z from 'zod';
import { errorCode, messageOf, UserError } from '@holdfast/base';
import { Application, type ApplicationOptions } from './application.ts';
import { loadAssets, type Assets } from './assets.ts';
import { Guard } from './guard.ts';

const WHOLE_NUMBER = 'Enter the number of instances as a whole number, 0 or more.';

const service = z.string();
const action = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('scale'), service, count: z.int().min(0) }),
  z.object({ kind: z.literal('restart'), service }),
  z.object({ kind: z.literal(['promote', 'promote-all', 'abort']), service }),
  z.object({ kind: z.literal('kill'), id: z.string() }),
  z.object({ kind: z.literal('switchover') }),
]);

export interface DashboardOptions extends ApplicationOptions {
  /** The default is any free one. */
  readonly port?: number | undefined;
  /** Receives a new link whenever one has been used. */
  readonly onNextLink: (link: string) => void;
}

export interface Dashboard extends AsyncDisposable {
  /** It admits one browser. */
  readonly link: string;
}

/** @throws UserError when the port cannot be used */
export async function serveDashboard(options: DashboardOptions): Promise<Dashboard> {
  const assets = await loadAssets();
  const server = createServer().listen(options.port ?? 0, '127.0.0.1');
  await once(server, 'listening').catch((error: unknown) => {
    const why = errorCode(error) === 'EADDRINUSE' ? 'is in use' : `cannot be used (${messageOf(error)})`;
    throw new UserError(`port ${options.port ?? 0} ${why}; choose another --port, or leave it out`);
  });
  const guard = new Guard((server.address() as AddressInfo).port, options.onNextLink);
  const app = new Hono()
    .use(guard.middleware)
    .route(`${guard.path}api`, api(new Application(options), options.allowsActions))
    .get(guard.path, (c) => file(c, assets, 'index.html'))
    .get(`${guard.path}:name`, (c) => file(c, assets, c.req.param('name') ?? ''));
  const listener = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  server.on('request', (request, response) => void listener(request, response));
  return {
    link: guard.link,
    async [Symbol.asyncDispose]() {
      const closed = server[Symbol.asyncDispose]();
      server.closeAllConnections();
      await closed;
    },
  };
}

function file(c: Context, assets: Assets, name: string): Response {
  const text = Object.hasOwn(assets, name) ? assets[name] : undefined;
  if (text === undefined) return c.text('Not found\n', 404);
  return c.body(text, 200, { 'content-type': getMimeType(name) ?? 'text/plain' });
}

function api(application: Application, allowsActions: boolean): Hono {
  return new Hono()
    .onError((error, c) => c.json({ error: messageOf(error) }, error instanceof UserError ? 400 : 502))
    .get('/snapshot', async (c) => c.json(await application.snapshot()))
    .get('/traffic', async (c) => c.json(await application.traffic(c.req.query('service') || undefined)))
    .get('/logs', (c) =>
      c.json(application.logs.after(c.req.query('about') || undefined, Number(c.req.query('after') ?? 0))),
    )
    .post('/logs/search', async (c) => {
      const { about, search } = await body(c, z.object({ about: z.string(), search: z.string() }));
      return c.json(await application.searchLogs(about || undefined, search));
    })
    .get('/queries', async (c) => c.json(await application.queries()))
    .get('/top', async (c) => c.json(await application.top()))
    .post('/explain', async (c) => {
      const { key, service: name } = await body(c, z.object({ key: z.string(), service }));
      return c.json(await application.explain(key, name));
    })
    .use('/actions/*', async (c, next) =>
      allowsActions ? next() : c.json({ error: 'this dashboard is read-only; start it with --actions' }, 403),
    )
    .post('/actions/preview', async (c) => c.json(await application.preview(await body(c, action))))
    .post('/actions/run', async (c) => {
      const request = await body(c, z.object({ action, shown: z.string() }));
      return c.json({ confirmation: await application.act(request.action, request.shown) });
    });
}

async function body<Shape>(c: Context, schema: z.ZodType<Shape>): Promise<Shape> {
  const parsed = schema.safeParse(await c.req.json().catch(() => undefined));
  if (parsed.success) return parsed.data;
  // Only the count is typed by a person.
  if (parsed.error.issues.some(({ path }) => path.at(-1) === 'count')) throw new UserError(WHOLE_NUMBER);
  throw new UserError(`the request is not valid: ${z.prettifyError(parsed.error)}`);
}
