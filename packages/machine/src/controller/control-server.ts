/** The controller's API, on a Unix socket that only its owner can open. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { chmod, rm } from 'node:fs/promises';
import { createServer, type RequestListener, type Server } from 'node:http';
import * as z from 'zod';
import { messageOf } from '@holdfast/base';
import { httpListener, serve } from '@holdfast/base/calls';
import { ownBuild } from '@holdfast/base/processes';
import { rolloutRequestsSchema, type MachineControl } from '@holdfast/engine/status';

export interface ServedControl extends MachineControl {
  /** Resolves when a reconciliation has run. */
  live(): Promise<void>;
}

const countsSchema = z.record(z.string(), z.int());

/**
 * The build and the status are plain JSON resources, which must stay as they are in every release. `up` reads them from
 * the controller that it replaces, and the `up` of an older release learns from them that it must not.
 */
function controlListener(control: ServedControl): RequestListener {
  const build = ownBuild();
  const resources = new Map<string | undefined, () => Promise<unknown>>([
    ['/version', () => Promise.resolve(build)],
    ['/live', () => control.live()],
    ['/status', () => control.status('brief')],
    ['/status?full', () => control.status('full')],
  ]);
  const calls = httpListener(
    serve({
      ...control,
      // These are stored, so a client of another build must not be able to spoil the state.
      scale: (counts: unknown) => control.scale(countsSchema.parse(counts)),
      steerRollouts: (requests: unknown) => control.steerRollouts(rolloutRequestsSchema.parse(requests)),
    }),
  );
  return (request, response) => {
    const read = resources.get(request.url);
    if (read === undefined) return calls(request, response);
    read().then(
      (value) => response.end(JSON.stringify(value ?? null)),
      (error: unknown) => response.writeHead(500).end(messageOf(error)),
    );
  };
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
export async function listenForControl(path: string, control: ServedControl): Promise<ControlListener> {
  const server = createServer(controlListener(control));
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
