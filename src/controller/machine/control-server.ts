/**
 * The controller's API: HTTP on a Unix socket that only its owner can open. The CLI uses it, and so may any other
 * program of the same user. Responses are JSON. An error is `{error, kind}`, where kind is `user` (400) or `operation`
 * (500).
 */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chmod, rm } from 'node:fs/promises';
import type { Server } from 'node:http';
import { createAdaptorServer } from '@hono/node-server';
import { Hono } from 'hono';
import { HTTPException } from 'hono/http-exception';
import * as z from 'zod';
import { UserError } from '../../base/errors.ts';
import { ownBuild } from '../../base/own-build.ts';
import type { MachineControl } from '../control.ts';
import { rolloutRequestsSchema } from '../../platform/rollout-status.ts';

const applyBody = z.object({ shell: z.record(z.string(), z.string()) });
const scaleBody = z.object({ counts: z.record(z.string(), z.int()) });
const jobBody = z.object({ name: z.string() });
const restartBody = z.object({ service: z.string(), isRelease: z.boolean().optional() });

/** Returns the API as a Hono application, which can be tested without a socket. */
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
  api.get('/history', async (c) => c.json(await control.history()));
  api.post('/apply', async (c) =>
    c.json((await control.apply(applyBody.parse(await c.req.json()).shell)) ?? null),
  );
  api.post('/preview', async (c) => c.json(await control.preview(applyBody.parse(await c.req.json()).shell)));
  api.post('/scale', async (c) =>
    c.json((await control.scale(scaleBody.parse(await c.req.json()).counts)) ?? null),
  );
  api.post('/restart', async (c) => {
    const { service, isRelease } = restartBody.parse(await c.req.json());
    return c.json((await control.restart(service, isRelease)) ?? null);
  });
  api.post('/rollouts', async (c) =>
    c.json((await control.steerRollouts(rolloutRequestsSchema.parse(await c.req.json()))) ?? null),
  );
  api.post('/migrate', async (c) => c.json((await control.migrate()) ?? null));
  api.post('/run-job', async (c) => c.json(await control.runJob(jobBody.parse(await c.req.json()).name)));
  api.get('/metrics', async (c) => c.json(await control.metrics()));
  api.post('/serve-metrics', async (c) => c.json(await control.serveMetrics()));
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
  /** Stops accepting connections, and resolves when the requests in flight have been answered. */
  close(): Promise<void>;
}

/** How often to check that the socket file still exists, in ms. */
const POLL_INTERVAL = 1_000;

/**
 * Listens on the socket, replacing a file that a killed controller has left. It listens again if the file is removed,
 * because the application could not be stopped without it. The caller must hold the lock.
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
  }, POLL_INTERVAL).unref();
  return {
    async close() {
      clearInterval(watch);
      await again;
      await stop(server);
    },
  };
}

/** Restricts the socket to its owner. Until the chmod, the folder's mode 0700 protects it. */
async function listen(server: Server, path: string): Promise<void> {
  await rm(path, { force: true });
  await once(server.listen(path), 'listening');
  await chmod(path, 0o600);
}

async function stop(server: Server): Promise<void> {
  await new Promise<void>((resolve) => server.close(() => resolve()));
}
