/**
 * Lets one pod of a service with `changesSchema` start first. Until a pod of its revision is ready, the workload does not grow
 * beyond one pod or those that it has, and a Deployment adds only one new pod to the old ones. Pure.
 */
import type { App } from '@holdfast/spec';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { isConditionTrue, type Deployment, type Pod } from '../observe/kinds.ts';
import { ANNOTATIONS, namesOf, SERVICE_LABEL } from './names.ts';
import type { ServiceInput } from './service-objects.ts';
import { workloadKind } from './workload-kind.ts';

/** What is live of such a service. */
export interface SchemaChanger {
  readonly service: string;
  /** The revisions that have a ready pod. */
  readonly ready: readonly string[];
  /** The replica count of each of its workloads, by name. */
  readonly replicas: Readonly<Record<string, number>>;
}

export function schemaChangersOf({ services }: App, view: ClusterView, ref: AppRef): SchemaChanger[] {
  return services
    .filter(({ changesSchema }) => changesSchema)
    .map((service) => {
      const isOwn = ({ metadata }: Pod | Deployment): boolean =>
        metadata.labels?.[SERVICE_LABEL] === service.name;
      const ready = view
        .of<Pod>('Pod', ref)
        .filter((pod) => isOwn(pod) && isConditionTrue(pod, 'Ready'))
        .map(({ metadata }) => metadata.annotations?.[ANNOTATIONS.template] ?? '');
      const workloads = view.of<Deployment>(workloadKind(service), ref).filter(isOwn);
      return {
        service: service.name,
        ready: [...new Set(ready)].toSorted(),
        replicas: Object.fromEntries(
          workloads.map(({ metadata, spec }) => [metadata.name, spec.replicas ?? 1]),
        ),
      };
    });
}

/** @param part the name of the workload, without that of the application */
export function withOneFirst(
  input: ServiceInput,
  { part, revision }: { readonly part: string; readonly revision: () => string },
  changers: readonly SchemaChanger[] = [],
): ServiceInput {
  const live = changers.find(({ service }) => service === input.service.name);
  if (live === undefined || live.ready.includes(revision())) return input;
  const most = Math.max(1, live.replicas[namesOf(input.app.name).service(part)] ?? 0);
  // An autoscaler would start the others at once.
  return { ...input, awaitsFirstPod: true, ...(input.count > most && { count: most, isIdle: true }) };
}
