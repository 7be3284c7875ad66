/**
 * How a running application is driven: HTTP over a Unix socket that only its owner can open. The verbs
 * use it, and so may any other program of the same user. Answers are JSON; a failure is
 * `{error, kind}` with kind `user` (400) or `operation` (500).
 */
import { existsSync } from 'node:fs';
import { chmod, rm } from 'node:fs/promises';
import type { Server } from 'node:http';
import { createAdaptorServer } from '@hono/node-server';
import { Hono } from 'hono';
import { HTTPException } from 'hono/http-exception';
import { z } from 'zod';
import { UserError } from '../base/errors.ts';
import { ownBuild } from '../base/own-build.ts';
import type { MachineControl } from './control.ts';

const applyBody = z.object({ shell: z.record(z.string(), z.string()) });
const scaleBody = z.object({ counts: z.record(z.string(), z.int()) });
const restartBody = z.object({ service: z.string() });

/** The API as a Hono application; testable without a socket. */
export function controlApi(control: MachineControl): Hono {
  const api = new Hono();
  const build = ownBuild();
  api.get('/version', (c) => c.json(build));
  api.get('/status', async (c) => {
    const detail = c.req.query('full') === undefined ? 'brief' : 'full';
    return c.json((await control.status(detail)) ?? null);
  });
  api.get('/explain', async (c) => {
    const key = c.req.query('key');
    if (key === undefined) throw new UserError('explain needs a key');
    const [service, changes] = [c.req.query('service'), c.req.queries('if') ?? []];
    return c.json(await control.explain({ key, service, changes }));
  });
  api.post('/apply', async (c) =>
    c.json((await control.apply(applyBody.parse(await c.req.json()).shell)) ?? null),
  );
  api.post('/preview', async (c) => c.json(await control.preview(applyBody.parse(await c.req.json()).shell)));
  api.post('/scale', async (c) =>
    c.json((await control.scale(scaleBody.parse(await c.req.json()).counts)) ?? null),
  );
  api.post('/restart', async (c) =>
    c.json((await control.restart(restartBody.parse(await c.req.json()).service)) ?? null),
  );
  api.post('/migrate', async (c) => c.json((await control.migrate()) ?? null));
  api.post('/end', async (c) => {
    await control.end();
    return c.json({ ended: true });
  });
  api.onError((error, c) => {
    if (error instanceof HTTPException) return error.getResponse();
    const isUsers = error instanceof UserError || error instanceof z.ZodError || error instanceof SyntaxError;
    return c.json({ error: error.message, kind: isUsers ? 'user' : 'operation' }, isUsers ? 400 : 500);
  });
  return api;
}

export interface ControlListener {
  /** Takes nobody new; resolves when those who were being answered have their answers. */
  close(): Promise<void>;
}

/** How often it is looked whether the socket's file is still there; ms. */
const LOOK_INTERVAL = 1_000;

/**
 * Listens on the socket, replacing one that a killed controller left, and again when somebody removes its
 * file: without it nobody could end the application. The caller holds the lock.
 */
export async function listenForControl(path: string, control: MachineControl): Promise<ControlListener> {
  const server = createAdaptorServer({ fetch: controlApi(control).fetch }) as Server;
  await listen(server, path);
  let again: Promise<void> | undefined;
  const watch = setInterval(() => {
    if (again !== undefined || existsSync(path)) return;
    again = stop(server)
      .then(() => listen(server, path))
      .catch(() => undefined)
      .finally(() => (again = undefined));
  }, LOOK_INTERVAL).unref();
  return {
    async close() {
      clearInterval(watch);
      await again;
      await stop(server);
    },
  };
}

/** The socket is for its owner only; until it has its mode the folder, 0700, sees to that. */
async function listen(server: Server, path: string): Promise<void> {
  await rm(path, { force: true });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(path, resolve);
  });
  await chmod(path, 0o600);
}

async function stop(server: Server): Promise<void> {
  await new Promise<void>((resolve) => server.close(() => resolve()));
}
