/** Queries the routers' state API through the API server, because the user's machine cannot reach pods. */
import { apiError, forwardedFetch, proxiedFetch, RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { TOKEN_HEADER } from '../platform/routers/router-state.ts';
import { namesOf, PORTS } from '../platform/objects/names.ts';
import { conditionOf, type Secret } from '../platform/observe/kinds.ts';
import type { AppRef } from './app-access.ts';
import { listPods } from './app-pods.ts';

/** The timeout for a router's response, in ms. */
const ROUTER_TIMEOUT = 5_000;

export interface ReachableRouter {
  readonly name: string;
  /** @throws the API server's error when the caller lacks the permission */
  get(path: string): Promise<{ readonly status: number; readonly body: string }>;
}

/** Returns the routers that are ready. */
export async function reachRouters(
  client: KubeClient,
  { namespace, name }: AppRef,
): Promise<ReachableRouter[]> {
  const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, { namespace, name: namesOf(name).internal });
  const headers = { [TOKEN_HEADER]: Buffer.from(secret?.data?.['token'] ?? '', 'base64').toString() };
  const items = await listPods(client, { namespace, name }, 'router');
  const ready = items.filter((pod) => conditionOf(pod, 'Ready')?.status === 'True');
  return ready.map(({ metadata }) => ({
    name: metadata.name,
    async get(path) {
      const request = { method: 'GET', path, headers, timeoutMs: ROUTER_TIMEOUT };
      const router = { pod: metadata, port: PORTS.state };
      const response =
        (await forwardedFetch(client, router, request)) ?? (await proxiedFetch(client, router, request));
      const status = response.status;
      const body = Buffer.from(await response.arrayBuffer());
      if (status === 403) throw apiError('ask a router', status, body);
      return { status, body: body.toString() };
    },
  }));
}
