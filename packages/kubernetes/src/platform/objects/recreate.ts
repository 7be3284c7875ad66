/**
 * Keeps the pods of a service with `strategy: recreate` from running beside any other version of it. Its StatefulSet already starts
 * a pod only when the one of the same name is gone. That covers neither several instances nor another workload, so a workload has no
 * replicas while anything of another version is left. The same serves any service that a release replaces without overlap. Pure.
 */
import type { PodTemplateSpec } from 'kubernetes-types/core/v1.js';
import { isClosed, type Serving } from '@holdfast/engine/platform';
import type { KubeObject } from '@holdfast/kube';
import type { App, Service } from '@holdfast/spec';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import type { Pod, StatefulSet } from '../observe/kinds.ts';
import { ANNOTATIONS, namesOf, SERVICE_LABEL } from './names.ts';
import { workloadKind } from './workload-kind.ts';

/** A live pod or workload of a service. */
export interface Occupant {
  /** `own` is the workload that the service's desired version has. */
  readonly kind: 'pod' | 'own' | 'other';
  readonly revision: string | undefined;
  readonly runsAlone: boolean;
}

type Annotated = { readonly annotations?: Readonly<Record<string, string>> } | undefined;

/** The pods carry the strategy, so that it still protects them after the file has changed or was rolled back. */
export function withStrategy(template: PodTemplateSpec, { strategy }: Service): PodTemplateSpec {
  if (strategy !== 'recreate') return template;
  const annotations = { ...template.metadata?.annotations, [ANNOTATIONS.strategy]: strategy };
  return { ...template, metadata: { ...template.metadata, annotations } };
}

export function runsAlone(metadata: Annotated): boolean {
  return metadata?.annotations?.[ANNOTATIONS.strategy] === 'recreate';
}

/** Returns the occupants of each service that is closed, has the strategy, or still has something from a version that had it. */
export function occupantsOf(
  { app, serving }: { readonly app: App; readonly serving?: Serving },
  view: ClusterView,
  ref: AppRef,
): Record<string, readonly Occupant[]> {
  const pods = view
    .of<Pod>('Pod', ref)
    .filter(({ status }) => !['Succeeded', 'Failed'].includes(status?.phase ?? ''));
  const workloads = [...view.of<StatefulSet>('Deployment', ref), ...view.of<StatefulSet>('StatefulSet', ref)];
  const entries = app.services.flatMap((service) => {
    const isOfService = ({ metadata }: KubeObject): boolean =>
      metadata.labels?.[SERVICE_LABEL] === service.name;
    const isOwn = ({ kind, metadata }: KubeObject): boolean =>
      kind === workloadKind(service) && metadata.name === namesOf(app.name).service(service.name);
    const occupants = [
      ...pods.filter(isOfService).map(({ metadata }) => occupant('pod', metadata)),
      ...workloads
        .filter(isOfService)
        .map((one) => occupant(isOwn(one) ? 'own' : 'other', one.spec.template?.metadata)),
    ];
    const isAffected =
      isClosed(service.name, serving) ||
      service.strategy === 'recreate' ||
      occupants.some((one) => one.runsAlone);
    return isAffected ? [[service.name, occupants] as const] : [];
  });
  return Object.fromEntries(entries);
}

function occupant(kind: Occupant['kind'], metadata: Annotated): Occupant {
  return { kind, revision: metadata?.annotations?.[ANNOTATIONS.template], runsAlone: runsAlone(metadata) };
}

/**
 * Returns whether a revision must not have pods yet. Its workload is also created without any, because no precondition can stop a
 * delayed create.
 */
export function awaitsOldVersion(
  service: Service,
  revision: string | undefined,
  all: Readonly<Record<string, readonly Occupant[]>> = {},
): boolean {
  if (!Object.hasOwn(all, service.name)) return false;
  const occupants = all[service.name] ?? [];
  const isCurrent = (one: Occupant): boolean =>
    one.kind !== 'other' && one.revision === revision && one.runsAlone === (service.strategy === 'recreate');
  return !occupants.every(isCurrent) || occupants.every(({ kind }) => kind !== 'own');
}

/**
 * Returns whether a closed service must have no pods yet, because another closed service still has old ones. It keeps pods that it
 * has already, as when a release is rolled back before it has stopped them.
 * @param revisionOf returns the desired revision of a service
 */
export function awaitsOtherServices(
  name: string,
  closed: readonly string[],
  all: Readonly<Record<string, readonly Occupant[]>>,
  revisionOf: (service: string) => string | undefined,
): boolean {
  const podsOf = (service: string): readonly Occupant[] =>
    Object.hasOwn(all, service) ? (all[service] ?? []).filter(({ kind }) => kind === 'pod') : [];
  return (
    closed.includes(name) &&
    podsOf(name).length === 0 &&
    closed.some((other) => podsOf(other).some(({ revision }) => revision !== revisionOf(other)))
  );
}
