/** A client for the state API of an application's routers. A failed request yields undefined, never an error. */
import type * as z from 'zod';
import { inUrl } from '@holdfast/base/network';
import type { VersionProbes } from '@holdfast/engine/platform';
import { sendOnce, withDefaultHost } from '@holdfast/engine/status';
import { trafficTotals, versionCounters } from '@holdfast/router/plan';
import { instanceState, routerState, TOKEN_HEADER, type RouterState } from './router-state.ts';
import { namesOf, PORTS, APP_LABEL } from '../objects/names.ts';
import { conditionOf, type Pod, type Secret } from '../observe/kinds.ts';
import { fetchPodState } from '../pod-state.ts';

/** The request timeout, in ms. */
const TIMEOUT = 1_000;

export interface RouterStates {
  /**
   * Returns the number of users with a sticky session or a request in flight on an instance. It is the maximum over all
   * routers.
   */
  users(service: string, instance: string): Promise<number | undefined>;
  /** Returns the configuration that one router is using. */
  state(router: Pod): Promise<RouterState | undefined>;
  /** Absent while no router is ready. */
  readonly probes?: VersionProbes | undefined;
}

/**
 * @param pods the application's pods
 * @param secret the application's Secret that holds the token
 */
export type ConnectRouters = (pods: readonly Pod[], secret: Secret | undefined) => RouterStates;

/** Sends the requests to the routers' pod IP addresses. */
export const routerStates: ConnectRouters = (pods, secret) => {
  const token = Buffer.from(secret?.data?.['token'] ?? '', 'base64').toString();
  const ask = async <T>(pod: Pod, path: string, schema: z.ZodType<T>): Promise<T | undefined> => {
    const address = pod.status?.podIP;
    if (address === undefined) return undefined;
    const request = { headers: { [TOKEN_HEADER]: token }, timeoutMs: TIMEOUT };
    return fetchPodState(`http://${inUrl(address)}:${PORTS.state}${path}`, schema, request);
  };
  const routers = pods.filter(isRouter);
  const serving = routers.find(({ metadata }) => metadata.deletionTimestamp === undefined);
  return {
    async users(service, instance) {
      const asked = routers.map((pod) => ask(pod, `/instances/${service}/${instance}`, instanceState));
      const counts = (await Promise.all(asked)).flatMap((answer) => answer?.users ?? []);
      return counts.length === 0 ? undefined : Math.max(...counts);
    },
    state: (router) => ask(router, '/state', routerState),
    probes: serving && {
      counters: async () =>
        (await Promise.all(routers.map((pod) => ask(pod, '/versions', versionCounters)))).filter(
          (one) => one !== undefined,
        ),
      totals: async () =>
        (await Promise.all(routers.map((pod) => ask(pod, '/totals', trafficTotals)))).filter(
          (one) => one !== undefined,
        ),
      smoke(request) {
        const { labels, namespace } = serving.metadata;
        const host = `${namesOf(labels?.[APP_LABEL] ?? '').router}.${namespace}.svc`;
        return sendOnce(
          `http://${inUrl(serving.status?.podIP ?? '')}:${PORTS.service}`,
          withDefaultHost(request, host),
        );
      },
    },
  };
};

/** The name of the Secret that holds the token. */
export function tokenSecret(app: string): string {
  return namesOf(app).internal;
}

function isRouter(pod: Pod): boolean {
  return (
    pod.metadata.labels?.['app.kubernetes.io/name'] === 'router' &&
    conditionOf(pod, 'Ready')?.status === 'True'
  );
}
