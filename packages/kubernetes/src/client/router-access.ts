/** Forwards a local port to an application's routers. Each connection picks a ready pod, so the port outlives any pod. */
import { PassThrough, type Duplex } from 'node:stream';
import { messageOf, OperationError, pollUntil, UserError } from '@holdfast/base';
import { listen, targetFlags, type RouterAccess, type RouterRequest, type Target } from '@holdfast/client';
import { isForbidden, isNotFound } from '@holdfast/kube';
import { namesOf, PORTS } from '../platform/objects/names.ts';
import type { Pod } from '../platform/observe/kinds.ts';
import { readApp } from './app-access.ts';
import { PACE } from './app-control.ts';
import { readyPods } from './app-pods.ts';
import type { ClusterApp } from './connection.ts';

/** How long a connection waits for a ready router, in ms. */
const ROUTER_TIMEOUT = 30_000;

export async function clusterRouter(
  app: ClusterApp,
  target: Target,
  { port, prefersHttps = false }: RouterRequest,
): Promise<RouterAccess> {
  const { client, ref } = app;
  await readApp(client, ref);
  const first = await readyRouter(app, target, target.interrupted);
  const isHttps = prefersHttps && servesHttps(first);
  const forward = (pod: Pod, stream: Duplex): Promise<string | undefined> =>
    client.forward({ pod: pod.metadata, port: isHttps ? PORTS.tls : PORTS.service }, stream);
  // An empty connection reveals a missing permission now, instead of at the first request.
  await forward(first, new PassThrough().destroy()).catch(requirePortForward);
  const local = await listen(async (socket, closed) => {
    try {
      const problem = await forward(await readyRouter(app, target, closed), socket);
      if (problem !== undefined) target.notify(`warning: ${problem}`);
    } catch (error) {
      if (!closed.aborted) target.notify(`warning: ${messageOf(error)}`);
    }
  }, port);
  return {
    url: `${isHttps ? 'https' : 'http'}://127.0.0.1:${local.port}`,
    forwardsTo: namesOf(ref.name).router,
    [Symbol.asyncDispose]: local.close,
  };
}

async function readyRouter({ client, ref }: ClusterApp, target: Target, signal: AbortSignal): Promise<Pod> {
  let isFirst = true;
  const find = async (): Promise<Pod | undefined> => {
    const [ready] = await readyPods(client, ref, 'router');
    if (ready === undefined && isFirst) target.notify('waiting for a ready router');
    isFirst = false;
    return ready;
  };
  const pod = await pollUntil(find, { interval: PACE, timeout: ROUTER_TIMEOUT, signal });
  if (pod !== undefined) return pod;
  throw new OperationError(`no router of ${ref.name} is ready. See: holdfast status${targetFlags(target)}`);
}

function servesHttps({ spec: { containers = [] } }: Pod): boolean {
  return containers.some(({ ports = [] }) => ports.some(({ containerPort }) => containerPort === PORTS.tls));
}

export function requirePortForward(error: unknown): void {
  if (isForbidden(error))
    throw new UserError(`${error.message}. This command needs the verbs get and create on pods/portforward`);
  if (!isNotFound(error)) throw error;
}
