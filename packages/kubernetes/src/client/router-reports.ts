/**
 * Asks each router what it has noticed in its traffic. No watch announces that, so the App's status does not carry it.
 * A router that cannot be asked adds nothing, because not every user may connect to pods.
 */
import { fetchFromPod, type PodClient } from '@holdfast/kube';
import { NOTHING_NOTICED, type RouterReport } from '@holdfast/router/plan';
import { PORTS } from '../platform/objects/names.ts';
import type { Pod } from '../platform/observe/kinds.ts';

/** The timeout for a router's response, in ms. */
const ANSWER_TIMEOUT = 2_000;

export async function routerReports(client: PodClient, routers: readonly Pod[]): Promise<RouterReport> {
  const reports = await Promise.all(
    routers.map(async ({ metadata: { name, namespace = '' } }) => {
      const { warnings, failing } = await ask(client, { name, namespace }).catch(() => NOTHING_NOTICED);
      return { warnings: warnings.map((text) => `${name}: ${text}`), failing };
    }),
  );
  return {
    warnings: reports.flatMap(({ warnings }) => warnings),
    failing: Object.fromEntries(reports.flatMap(({ failing }) => Object.entries(failing))),
  };
}

async function ask(client: PodClient, pod: { name: string; namespace: string }): Promise<RouterReport> {
  const request = { method: 'GET', path: '/report', signal: AbortSignal.timeout(ANSWER_TIMEOUT) };
  const response = await fetchFromPod(client, { pod, port: PORTS.state }, request);
  const text = await response.text();
  return response.ok ? (JSON.parse(text) as RouterReport) : NOTHING_NOTICED;
}
