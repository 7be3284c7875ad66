/** Corrects the stale status of an App whose controller is down, using the current state of its pods. Pure. */
import { hostAndPort } from '@holdfast/base/network';
import { withMembers } from '@holdfast/client/database';
import type { AppStatus, InstanceStatus, ServiceStatus } from '@holdfast/engine/status';
import { SERVICE_LABEL } from '../platform/objects/names.ts';
import { isConditionTrue, mainPortOf, time, type Pod } from '../platform/observe/kinds.ts';

const REASON =
  'no controller is ready (holdfast doctor), so nothing reconciles this application. Its pods are shown as they are now, and everything else as last reported';

/** @param pods the application's current pods */
export function withoutController(status: AppStatus, pods: readonly Pod[]): AppStatus {
  const partOf = <T extends { readonly state: string }>(name: string, part: T): T =>
    part.state !== 'ready' || pods.some((pod) => nameOf(pod) === name && isReady(pod))
      ? part
      : { ...part, state: 'unknown' };
  const { database, ledger, backup, router, services, waiting } = status;
  return {
    ...status,
    state: 'changing',
    database:
      database.topology === 'external' ? database : withServerPods(partOf('database', database), pods),
    ...(ledger && { ledger: partOf('ledger', ledger) }),
    ...(backup && { backup: partOf('backup', backup) }),
    router: partOf('router', router),
    services: services.map((service) => withPods(service, pods)),
    waiting: [{ part: 'controller', reason: REASON }, ...waiting],
  };
}

function withServerPods(database: AppStatus['database'], pods: readonly Pod[]): AppStatus['database'] {
  const ready = new Set(pods.filter(isReady).map(({ metadata }) => metadata.name));
  const members = database.members?.map((member) =>
    member.state !== 'ready' || ready.has(member.id)
      ? member
      : { ...member, state: 'unknown', problem: 'its pod is not ready' },
  );
  return members === undefined ? database : withMembers(database, members);
}

function withPods(service: ServiceStatus, pods: readonly Pod[]): ServiceStatus {
  const own = pods.filter(({ metadata }) => metadata.labels?.[SERVICE_LABEL] === service.name);
  const instances = own.map((pod): InstanceStatus => {
    const known = service.instances.find(({ id }) => id === pod.metadata.name) ?? unknown(pod);
    return { ...known, state: stateOf(pod, known.state) };
  });
  return { ...service, instances, ready: own.filter(isReady).length };
}

function unknown(pod: Pod): InstanceStatus {
  const { metadata, status } = pod;
  return {
    id: metadata.name,
    state: 'starting',
    pid: null,
    address: status?.podIP === undefined ? '' : hostAndPort(status.podIP, mainPortOf(pod)),
    incarnation: metadata.uid ?? '',
    since: time(metadata.creationTimestamp) ?? 0,
    failures: 0,
    failed: false,
  };
}

function stateOf(pod: Pod, before: InstanceStatus['state']): InstanceStatus['state'] {
  if (pod.metadata.deletionTimestamp !== undefined) return 'leaving';
  if (isReady(pod)) return 'ready';
  return before === 'ready' ? 'unready' : before;
}

function isReady(pod: Pod): boolean {
  return pod.metadata.deletionTimestamp === undefined && isConditionTrue(pod, 'Ready');
}

function nameOf({ metadata }: Pod): string | undefined {
  return metadata.labels?.['app.kubernetes.io/name'];
}
