/**
 * Reads what failing health checks have printed. The kubelet keeps that only in Events, which outlive the pods of a release that was
 * rolled back. It stays out of the App's status, because it may show a secret.
 */
import { byCode, printable } from '@holdfast/base/text';
import type { AppStatus } from '@holdfast/engine/status';
import { RESOURCE_TYPES, type KubeObject } from '@holdfast/kube';
import type { ClusterApp } from './connection.ts';

export interface ProbeEvent {
  readonly regarding?: { readonly name?: string; readonly fieldPath?: string };
  readonly note?: string;
  readonly deprecatedLastTimestamp?: string;
}

/** Returns nothing if the Events cannot be read, so that this never hides the failure that it explains. */
export function readHealthOutput({ client, ref }: ClusterApp, status: AppStatus): Promise<string[]> {
  const query = { namespace: ref.namespace, fieldSelector: 'reason=Unhealthy' };
  return client.list<KubeObject & ProbeEvent>(RESOURCE_TYPES.Event, query).then(
    ({ items }) => healthOutput(items, status),
    () => [],
  );
}

/** Returns the latest output for each service, among the pods that are not ready or that a rollback names. Pure. */
export function healthOutput(events: readonly ProbeEvent[], { services, problem = '' }: AppStatus): string[] {
  const sorted = events.toSorted((a, b) => byCode(a.deprecatedLastTimestamp, b.deprecatedLastTimestamp));
  return services.flatMap(({ name, instances }) => {
    const unready = instances.filter(({ state }) => state === 'starting' || state === 'unready');
    const pods = new Set<string | undefined>([...problem.split(/[\s:;]+/), ...unready.map(({ id }) => id)]);
    const last = sorted.findLast(
      ({ regarding, note = '' }) =>
        regarding?.fieldPath === `spec.containers{${name}}` &&
        pods.has(regarding.name) &&
        /probe failed: *\S/.test(note),
    );
    if (last?.note === undefined) return [];
    const lines = last.note.trimEnd().replaceAll('\t', '  ').split(/\r?\n/).map(printable);
    return [[`The health check of ${last.regarding?.name} said:`, ...lines].join('\n  ')];
  });
}
