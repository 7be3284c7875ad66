/** Answers `explain` on a cluster, from the published owner table and the routers' sticky sessions. */
import type { App } from '../../app/model.ts';
import {
  explainKey,
  remainingDrainTime,
  requireTable,
  statefulServiceOf,
  type Explanation,
  type ExplainedInstance,
  type ExplainRequest,
} from '../../routing/explain.ts';
import { decodeStoredText, HISTORY_KEY, TABLE_KEY } from '../../routing/router/published-structure.ts';
import { instanceState, pinState, TOKEN_HEADER } from '../../routing/router/router-state.ts';
import { parseHistoryText } from '../../routing/table-history.ts';
import type { KubeClient } from '../../kube/kube-client.ts';
import { isForbidden, parseObject, apiError } from '../../kube/kube-error.ts';
import { RESOURCE_TYPES } from '../../kube/kube-object.ts';
import { forwardedFetch, proxiedFetch } from '../../kube/pod-http.ts';
import { namesOf, PORTS, selectorOf } from '../../platform/kubernetes/objects/names.ts';
import {
  conditionOf,
  type ConfigMap,
  type Pod,
  type Secret,
} from '../../platform/kubernetes/observe/kinds.ts';
import type { AppRef } from './app-access.ts';

/** The timeout for a router's response, in ms. */
const ROUTER_TIMEOUT = 5_000;

/** @throws UserError for a stateless service */
export async function explainUser(
  client: KubeClient,
  ref: AppRef,
  app: App,
  {
    key,
    service,
    changes,
    instances = [],
  }: ExplainRequest & { readonly instances?: readonly ExplainedInstance[] },
): Promise<Explanation> {
  const name = statefulServiceOf(app, service);
  const owners = { namespace: ref.namespace, name: namesOf(ref.name).owners(name) };
  const data = (await client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, owners))?.data;
  const text = data?.[TABLE_KEY];
  const table = requireTable(name, text === undefined ? undefined : decodeStoredText(text));
  const published = { history: parseHistoryText(data?.[HISTORY_KEY]), changes };
  try {
    const routers = await readyRouters(client, ref);
    const pin = await routers.pinOf(name, key);
    const users = changes.length === 0 ? {} : await routers.usersOf(name, table.owners);
    return explainKey(table, key, {
      ...published,
      pin,
      leavesIn: remainingDrainTime(pin, instances, Date.now()),
      users,
    });
  } catch (error) {
    if (!isForbidden(error)) throw error;
    const known = explainKey(table, key, published);
    const unknown =
      'a sticky session may keep the user elsewhere, but you lack the permission to query the routers';
    return { ...known, reason: `${known.reason}; ${unknown} (${error.message})` };
  }
}

interface Routers {
  /** Returns the instance that the user's sticky session points to. */
  pinOf(service: string, key: string): Promise<string | undefined>;
  /**
   * Returns the users with a session or an open request, by instance. The routers share their tables, so the first
   * response counts.
   */
  usersOf(service: string, instances: readonly string[]): Promise<Record<string, number>>;
}

/** The routers are queried through the API server, because the user's machine cannot reach pods. */
async function readyRouters(client: KubeClient, { namespace, name }: AppRef): Promise<Routers> {
  const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, { namespace, name: namesOf(name).internal });
  const token = Buffer.from(secret?.data?.['token'] ?? '', 'base64').toString();
  const labelSelector = Object.entries(selectorOf(name, 'router'))
    .map(([label, value]) => `${label}=${value}`)
    .join(',');
  const { items } = await client.list<Pod>(RESOURCE_TYPES.Pod, { namespace, labelSelector });
  const ready = items.filter((pod) => conditionOf(pod, 'Ready')?.status === 'True');
  /** Returns the first response for which `pick` returns a value. */
  const first = async <T>(
    query: string,
    pick: (answer: unknown) => T | undefined,
  ): Promise<T | undefined> => {
    for (const { metadata } of ready) {
      const request = {
        method: 'GET',
        path: `/${query}`,
        headers: { [TOKEN_HEADER]: token },
        timeoutMs: ROUTER_TIMEOUT,
      };
      const router = { pod: metadata, port: PORTS.state };
      const direct = await forwardedFetch(client, router, request);
      // Routers of earlier releases do not listen on loopback, which is where a forwarded port leads.
      const response =
        direct === undefined || direct.status === 503 ? await proxiedFetch(client, router, request) : direct;
      const [status, body] = [response.status, Buffer.from(await response.arrayBuffer())];
      if (status === 403) throw apiError('ask a router', status, body);
      const picked = status === 200 ? pick(parseObject(body.toString())) : undefined;
      if (picked !== undefined) return picked;
    }
    return undefined;
  };
  return {
    pinOf: (service, key) =>
      first(
        `pins/${encodeURIComponent(service)}?key=${encodeURIComponent(key)}`,
        (answer) => pinState.safeParse(answer).data?.instance ?? undefined,
      ),
    async usersOf(service, instances) {
      const found = instances.map(async (id): Promise<[string, number][]> => {
        const query = `instances/${encodeURIComponent(service)}/${encodeURIComponent(id)}`;
        const users = await first(query, (answer) => instanceState.safeParse(answer).data?.users);
        return users === undefined ? [] : [[id, users]];
      });
      return Object.fromEntries((await Promise.all(found)).flat());
    },
  };
}
