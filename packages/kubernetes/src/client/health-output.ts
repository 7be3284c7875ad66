/**
 * Reads what failing health checks have printed. The kubelet keeps that only in Events, which outlive the pods of a release that was
 * rolled back. It stays out of the App's status, because it may show a secret.
 */
import { byCode, excerpt, printable } from '@holdfast/base/text';
import type { AppStatus } from '@holdfast/engine/status';
import { forwardedFetch, RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import { SERVICE_LABEL } from '../platform/objects/names.ts';
import type { Pod } from '../platform/observe/kinds.ts';
import { failingProbe, type ReadinessProbe } from '../platform/observe/readiness-probe.ts';
import type { ClusterApp } from './connection.ts';

export interface ProbeEvent {
  readonly regarding?: { readonly name?: string; readonly fieldPath?: string };
  readonly note?: string;
  readonly deprecatedLastTimestamp?: string;
}

/** Returns nothing if the Events cannot be read, so that this never hides the failure that it explains. */
export async function readHealthOutput(app: ClusterApp, status: AppStatus): Promise<string[]> {
  return healthOutput(await probeEvents(app), status);
}

function probeEvents({ client, ref }: ClusterApp): Promise<readonly ProbeEvent[]> {
  const query = { namespace: ref.namespace, fieldSelector: 'reason=Unhealthy' };
  return client.list<KubeObject & ProbeEvent>(RESOURCE_TYPES.Event, query).then(
    ({ items }) => items,
    () => [],
  );
}

/** The kubelet keeps only the status of an HTTP probe, so the request is repeated for its body. */
export async function readPodHealthOutput(app: ClusterApp, name: string): Promise<string | undefined> {
  const place = { namespace: app.ref.namespace, name };
  const pod = await app.client.get<Pod>(RESOURCE_TYPES.Pod, place).catch(() => undefined);
  const probe = pod && failingProbe(pod);
  const body = probe && (await failureBody(app, place, probe).catch(() => undefined));
  if (body !== undefined && body.trim() !== '') return excerpt(body);
  return lastFailure(await probeEvents(app), pod?.metadata.labels?.[SERVICE_LABEL] ?? '', new Set([name]))
    ?.note;
}

async function failureBody(
  { client }: ClusterApp,
  pod: { name: string; namespace: string },
  { port, path, headers, timeout }: ReadinessProbe,
): Promise<string | undefined> {
  const request = { method: 'GET', path, headers, signal: AbortSignal.timeout(timeout) };
  const response = await forwardedFetch(client, { pod, port }, request);
  const body = await response?.text();
  return response?.ok === false ? body : undefined;
}

function lastFailure(
  events: readonly ProbeEvent[],
  container: string,
  pods: ReadonlySet<string | undefined>,
): ProbeEvent | undefined {
  return events
    .toSorted((a, b) => byCode(a.deprecatedLastTimestamp, b.deprecatedLastTimestamp))
    .findLast(
      ({ regarding, note = '' }) =>
        regarding?.fieldPath === `spec.containers{${container}}` &&
        pods.has(regarding.name) &&
        /probe failed: *\S/.test(note),
    );
}

/** Returns the latest output for each service, among the pods that are not ready or that a rollback names. Pure. */
export function healthOutput(events: readonly ProbeEvent[], { services, problem = '' }: AppStatus): string[] {
  return services.flatMap(({ name, instances }) => {
    const unready = instances.filter(({ state }) => state === 'starting' || state === 'unready');
    const pods = new Set<string | undefined>([...problem.split(/[\s:;]+/), ...unready.map(({ id }) => id)]);
    const last = lastFailure(events, name, pods);
    if (last?.note === undefined) return [];
    const lines = last.note.trimEnd().replaceAll('\t', '  ').split(/\r?\n/).map(printable);
    return [[`The health check of ${last.regarding?.name} said:`, ...lines].join('\n  ')];
  });
}
