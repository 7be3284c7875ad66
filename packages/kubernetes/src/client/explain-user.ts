/** Answers `explain` on a cluster, from the published owner table and the routers' sticky sessions. */
import { forwardedFetch, isForbidden, parseObject, RESOURCE_TYPES, type KubeClient } from '@holdfast/kube';
import { decodeStoredText, HISTORY_KEY, TABLE_KEY } from '@holdfast/router/plan';
import {
  explainKey,
  ownerOfSlot,
  parseHistoryText,
  remainingDrainTime,
  requireTable,
  routedKey,
  statefulServiceOf,
  type ExplainedInstance,
  type ExplainRequest,
  type Explanation,
} from '@holdfast/router/tables';
import { findRequest, isFound, slotOf } from '@holdfast/sessions/protocol';
import type { App } from '@holdfast/spec';
import { instanceState, pinState } from '../platform/routers/router-state.ts';
import { namesOf, PORTS } from '../platform/objects/names.ts';
import type { ConfigMap, Secret } from '../platform/observe/kinds.ts';
import type { AppRef } from './app-access.ts';
import { reachRouters } from './router-requests.ts';

/** @throws UserError for a stateless service */
export async function explainUser(
  client: KubeClient,
  ref: AppRef,
  app: App,
  {
    key: typed,
    service,
    changes,
    instances = [],
  }: ExplainRequest & { readonly instances?: readonly ExplainedInstance[] },
): Promise<Explanation> {
  const name = statefulServiceOf(app.services, service);
  const owners = { namespace: ref.namespace, name: namesOf(ref.name).owners(name) };
  const data = (await client.get<ConfigMap>(RESOURCE_TYPES.ConfigMap, owners))?.data;
  const text = data?.[TABLE_KEY];
  const table = requireTable(name, text === undefined ? undefined : decodeStoredText(text));
  const { key, keySource } = routedKey(app.services, name, typed);
  const published = { history: parseHistoryText(data?.[HISTORY_KEY]), changes, keySource };
  const hasHandoff = app.services.some((one) => one.name === name && one.stateful?.handoff === true);
  try {
    const routers = await readyRouters(client, ref);
    const pin = await routers.pinOf(name, key);
    const users = changes.length === 0 ? {} : await routers.usersOf(name, table.owners);
    return explainKey(table, key, {
      ...published,
      pin,
      hasSession: hasHandoff
        ? await askOwner(client, ref, { service: name, owner: ownerOfSlot(table, slotOf(key)), key })
        : pin !== undefined,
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

/** Returns undefined if the caller may not read the token or forward a port, or if the instance does not tell. */
async function askOwner(
  client: KubeClient,
  { namespace, name }: AppRef,
  {
    service,
    owner,
    key,
  }: { readonly service: string; readonly owner: string | undefined; readonly key: string },
): Promise<boolean | undefined> {
  if (owner === undefined) return undefined;
  try {
    const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, {
      namespace,
      name: namesOf(name).sessions,
    });
    const token = Buffer.from(secret?.data?.[service] ?? '', 'base64').toString();
    const pod = { namespace, name: owner };
    const response = await forwardedFetch(client, { pod, port: PORTS.sessions }, findRequest(key, token));
    return response && isFound(await response.text());
  } catch {
    return undefined;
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

async function readyRouters(client: KubeClient, ref: AppRef): Promise<Routers> {
  const ready = await reachRouters(client, ref);
  /** Returns the first response for which `pick` returns a value. */
  const first = async <T>(
    query: string,
    pick: (answer: unknown) => T | undefined,
  ): Promise<T | undefined> => {
    for (const router of ready) {
      const { status, body } = await router.get(`/${query}`);
      const picked = status === 200 ? pick(parseObject(body)) : undefined;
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
