/**
 * Finds the pods of releases before `OLDEST_RUNNING`. An upgrade keeps a service's pods until the service changes, so a recent
 * controller can still have them. No pod names the version that rendered it, so they are recognized by what they lack. A pod
 * that has no container of Holdfast, and needs none, works with every release. Pure.
 */
import { orUndefined, valueAt } from '@holdfast/base';
import type { KubeObject } from '@holdfast/kube';
import { SET_VARIABLES } from '@holdfast/migrator/files';
import { hasSqlProxy, type App } from '@holdfast/spec';
import { appFromData } from '@holdfast/spec/parse';
import {
  ANNOTATIONS,
  APP_LABEL,
  namesOf,
  selectorOf,
  SERVICE_LABEL,
  SIDECAR_NAMES,
} from './objects/names.ts';
import { WAIT_CONTAINER } from './objects/injected-containers.ts';
import { isSqlProxy } from './objects/sidecar.ts';
import type { AppObject, Pod } from './observe/kinds.ts';

type PodSpec = Pod['spec'];

export interface LiveObjects {
  readonly pods: readonly Pod[];
  /** Deployments and StatefulSets. */
  readonly workloads: readonly KubeObject[];
}

export interface OldPods {
  /** Only a restart replaces the pods of these services. */
  readonly services: readonly string[];
  /** The routers and database servers that are yet to be replaced, which needs no command. */
  readonly awaited: readonly string[];
}

const OLD_TAG = /:v?0\.[1-4]\.0(?:[-@]|$)/;

/** @param newImages those of the controller that asks. A workload that already has one is part of its own upgrade. */
export function oldPodsOf(object: AppObject, live: LiveObjects, newImages: readonly string[] = []): OldPods {
  const { name, namespace } = object.metadata;
  const isOfApp = ({ metadata }: KubeObject): boolean =>
    metadata.namespace === namespace && metadata.labels?.[APP_LABEL] === name;
  const workloads = live.workloads.filter(isOfApp);
  const pods = live.pods
    .filter(isOfApp)
    .filter(({ status }) => status?.phase !== 'Succeeded' && status?.phase !== 'Failed');
  const desiredImage = (part: 'router' | 'database'): string | undefined => {
    const workload = workloads.find(({ metadata }) => metadata.name === namesOf(name)[part]);
    return workload && imageOf(podSpecOf(workload));
  };

  const awaited = (['router', 'database'] as const).flatMap((part) => {
    const image = desiredImage(part);
    if (image === undefined || newImages.includes(image)) return [];
    const selector = Object.entries(selectorOf(name, part));
    return pods
      .filter(({ metadata }) => selector.every(([key, value]) => metadata.labels?.[key] === value))
      .filter(({ spec }) => !hasImage(spec, image))
      .map(({ metadata }) => metadata.name);
  });

  const app = orUndefined(() => appFromData(object.spec));
  // A workload without replicas would start old pods later. Jobs have no revision hash.
  const services = [...workloads, ...pods].flatMap((one) => {
    const service = one.metadata.labels?.[SERVICE_LABEL];
    if (service === undefined || one.metadata.annotations?.[ANNOTATIONS.template] === undefined) return [];
    const spec = podSpecOf(one);
    const isOld =
      lacksSqlProxy(spec, app, service) ||
      lacksMigrationSet(spec) ||
      hasOldSidecar(spec, desiredImage('router'));
    return isOld ? [service] : [];
  });
  return { services: [...new Set(services)].toSorted(), awaited: awaited.toSorted() };
}

function podSpecOf(object: KubeObject): PodSpec {
  return (valueAt(object, 'spec', 'template', 'spec') ?? valueAt(object, 'spec')) as PodSpec;
}

function imageOf({ containers = [] }: PodSpec): string | undefined {
  return containers[0]?.image;
}

/** Admission may have added containers to a pod, and may have pointed its images to a mirror or pinned their digests. */
function hasImage({ containers = [] }: PodSpec, image: string): boolean {
  const name = image.slice(image.lastIndexOf('/') + 1);
  return containers.some((container) => {
    const actual = container.image.slice(container.image.lastIndexOf('/') + 1);
    const isPinned = !name.includes('@') && actual.includes('@') && !actual.split('@')[0]?.includes(':');
    return isPinned || actual === name || actual.startsWith(`${name}@`);
  });
}

function lacksSqlProxy({ initContainers = [] }: PodSpec, app: App | undefined, name: string): boolean {
  const service = app?.services.find((one) => one.name === name);
  if (app === undefined || service === undefined) return false;
  return hasSqlProxy(app, service) && !initContainers.some(isSqlProxy);
}

function lacksMigrationSet({ initContainers = [] }: PodSpec): boolean {
  const wait = initContainers.find(({ name }) => name === WAIT_CONTAINER);
  return wait !== undefined && wait.env?.some(({ name }) => name === SET_VARIABLES.own) !== true;
}

/**
 * A sidecar that only drains differs by its image alone.
 * @param present the image that a restart would give it, whose tag may be of the user's own numbering
 */
function hasOldSidecar({ initContainers = [] }: PodSpec, present: string | undefined): boolean {
  const sidecar = initContainers.find(({ name }) => name === SIDECAR_NAMES.stateful);
  if (sidecar === undefined || isSqlProxy(sidecar)) return false;
  return OLD_TAG.test(sidecar.image) && sidecar.image !== present;
}
