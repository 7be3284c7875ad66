/** Keeps the pods that share a ReadWriteOnce volume on one node, which is the only place where they can all mount it. Pure. */
import type { PodTemplateSpec } from 'kubernetes-types/core/v1.js';
import { isMap, valueAt } from '@holdfast/base';
import type { App, Volume } from '@holdfast/spec';
import type { DesiredObject, Manifest } from '../objects/manifest.ts';
import { APP_LABEL, namesOf, SERVICE_LABEL } from '../objects/names.ts';

/** Pods of one application with the same value run on the same node. */
export const GROUP_LABEL = 'holdfast.dev/one-node';
const NODE = 'kubernetes.io/hostname';

/** Volumes that must be on one node, because services connect them. */
interface Group {
  readonly volumes: readonly string[];
  readonly services: readonly string[];
}

function groupsOf({ volumes = [] }: App, names: readonly string[]): Group[] {
  const join = (groups: readonly Group[], { name, services }: Volume): Group[] => {
    const joined = groups.filter((group) => group.services.some((one) => services.includes(one)));
    const group = {
      volumes: [name, ...joined.flatMap((one) => one.volumes)].toSorted(),
      services: [...new Set([...services, ...joined.flatMap((one) => one.services)])].toSorted(),
    };
    return [...groups.filter((one) => !joined.includes(one)), group];
  };
  return volumes.filter(({ name }) => names.includes(name)).reduce(join, []);
}

/**
 * Ties the services and jobs to their volumes' node. Such services get no disruption budget: a drain would wait for a replacement
 * that cannot start before the last pod has left.
 * @param volumes the result of `oneNodeVolumes`
 */
export function onOneNode(
  app: App,
  volumes: readonly string[],
  objects: readonly DesiredObject[],
): DesiredObject[] {
  const tied = groupsOf(app, volumes).flatMap(({ services }) => services);
  return objects
    .filter(({ part, manifest }) => manifest.kind !== 'PodDisruptionBudget' || !tied.includes(part))
    .map((object) => ({ ...object, manifest: besideVolumes(app, volumes, object.manifest) }));
}

/** Returns a workload, Job or CronJob whose pods run where its volumes are. Any other object is returned as it is. */
export function besideVolumes(app: App, volumes: readonly string[], object: Manifest): Manifest {
  const path = ['spec', ...(object.kind === 'CronJob' ? ['jobTemplate', 'spec'] : []), 'template'];
  const pod = valueAt(object, ...path) as PodTemplateSpec | undefined;
  const claims = (pod?.spec?.volumes ?? []).map((one) => one.persistentVolumeClaim?.claimName);
  const group = groupsOf(app, volumes).find((one) =>
    one.volumes.some((name) => claims.includes(namesOf(app.name).volume(name))),
  );
  if (pod === undefined || group === undefined) return object;
  return replaced(object, path, inGroup(app, group, pod)) as Manifest;
}

function replaced(parent: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  return key === undefined || !isMap(parent)
    ? value
    : { ...parent, [key]: replaced(parent[key], rest, value) };
}

/**
 * The scheduler lets a pod that matches its own requirement go anywhere while no other matches, so any pod can be the first. The
 * preference finds instances from before the volume was shared, which lack the label.
 */
function inGroup(app: App, group: Group, { metadata, spec }: PodTemplateSpec): PodTemplateSpec {
  const own = { [APP_LABEL]: app.name };
  const matchLabels = { ...own, [GROUP_LABEL]: group.volumes[0] ?? '' };
  const matchExpressions = [{ key: SERVICE_LABEL, operator: 'In', values: [...group.services] }];
  const { topologySpreadConstraints: _, affinity, ...rest } = spec ?? { containers: [] };
  const podAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: [
      ...(affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []),
      { topologyKey: NODE, labelSelector: { matchLabels } },
    ],
    preferredDuringSchedulingIgnoredDuringExecution: [
      ...(affinity?.podAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []),
      {
        weight: 100,
        podAffinityTerm: { topologyKey: NODE, labelSelector: { matchLabels: own, matchExpressions } },
      },
    ],
  };
  return {
    metadata: { ...metadata, labels: { ...metadata?.labels, ...matchLabels } },
    spec: { ...rest, affinity: { ...affinity, podAffinity } },
  };
}
