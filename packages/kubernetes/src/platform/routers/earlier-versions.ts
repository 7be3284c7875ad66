/**
 * Tells the routers which pods run which version, for skew protection. EndpointSlices do not say that, and a router may not read
 * pods. Pure.
 */
import { nonEmpty, orUndefined } from '@holdfast/base';
import { listeningServices, type App } from '@holdfast/spec';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { ANNOTATIONS, namesOf, SERVICE_LABEL } from '../objects/names.ts';
import { time, type ConfigMap, type Pod } from '../observe/kinds.ts';
import { decodeStructure, STRUCTURE_KEY } from './published-structure.ts';

/** The uids of the pods of each version but a service's newest. A pod that is in no list runs the newest. */
export type EarlierVersions = readonly (readonly string[])[];

export function earlierVersions(app: App, view: ClusterView, ref: AppRef): EarlierVersions | undefined {
  const map = view.get<ConfigMap>('ConfigMap', { namespace: ref.namespace, name: namesOf(ref.name).routing });
  const published = orUndefined(() => decodeStructure(map?.data?.[STRUCTURE_KEY] ?? '').earlierVersions);
  return nextEarlierVersions(app, view.of<Pod>('Pod', ref), published);
}

/**
 * A release's first pod makes the others earlier ones, so the lists are published before that pod is ready. They stay as long as
 * they tell the versions apart, also when their pods are gone, so that a release writes them once.
 */
export function nextEarlierVersions(
  app: Pick<App, 'services'>,
  pods: readonly Pod[],
  published: EarlierVersions | undefined,
): EarlierVersions | undefined {
  const versions = listeningServices(app).map(({ name }) => versionsOf(name, pods));
  const listOf = (uid: string): number => published?.findIndex((uids) => uids.includes(uid)) ?? -1;
  const isToldApart = (own: EarlierVersions): boolean =>
    own.every((uids) => new Set(uids.map(listOf)).size === 1) &&
    new Set(own.map(([uid = '']) => listOf(uid))).size === own.length;
  return versions.every(isToldApart) ? published : nonEmpty(versions.flatMap((own) => own.slice(1)));
}

/** Returns the uids of each version's pods, the version of the newest pod first. Jobs have no revision hash. */
function versionsOf(service: string, pods: readonly Pod[]): string[][] {
  const own = pods
    .filter(({ status }) => status?.phase !== 'Failed' && status?.phase !== 'Succeeded')
    .map(({ metadata }) => metadata)
    .filter((metadata) => metadata.labels?.[SERVICE_LABEL] === service && revisionOf(metadata) !== undefined)
    .toSorted((a, b) => (time(b.creationTimestamp) ?? 0) - (time(a.creationTimestamp) ?? 0));
  return [...Map.groupBy(own, revisionOf).values()].map((version) =>
    version.map(({ uid = '' }) => uid).toSorted(),
  );
}

function revisionOf({ annotations }: Pod['metadata']): string | undefined {
  return annotations?.[ANNOTATIONS.template];
}
