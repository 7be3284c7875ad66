/**
 * Decides which requested changes can be made to the claim of a database or a volume. Kubernetes allows setting a storage class
 * on a claim that has none, and growing a claim whose class supports expansion. Everything else is immutable, so it is
 * reported instead of attempted. Pure.
 */
import { quantity, type KubeObject } from '@holdfast/kube';
import type { Database } from '@holdfast/spec';
import { binarySize } from '../objects/container-settings.ts';
import type { PersistentVolumeClaim } from './kinds.ts';

export interface ClaimChange {
  /** The path of the field that differs. */
  readonly difference: string;
  /** A JSON merge patch. */
  readonly patch: object;
}

export interface DesiredClaim {
  /** Where the file describes it, and its key for the size there. */
  readonly at: string;
  readonly sizeKey: string;
  readonly size: number;
  /** The size up to which it grows by itself. */
  readonly most?: number | undefined;
  readonly storageClass: string | undefined;
}

type ClaimSpec = NonNullable<PersistentVolumeClaim['spec']>;
export type StorageClass = KubeObject & {
  readonly allowVolumeExpansion?: boolean;
  readonly provisioner?: string;
};

export function databaseClaim(database: Database | undefined): DesiredClaim | undefined {
  if (database === undefined || database.topology === 'external') return undefined;
  return {
    at: 'database',
    sizeKey: 'storage',
    size: database.storage,
    most: database.maxStorage,
    storageClass: database.storageClass,
  };
}

/** Returns undefined when no change is both needed and possible. */
export function possibleChange(
  desired: DesiredClaim | undefined,
  claim: PersistentVolumeClaim | undefined,
  classes: readonly StorageClass[],
): ClaimChange | undefined {
  if (desired === undefined || claim?.spec === undefined) return undefined;
  const { storageClassName } = claim.spec;
  if (storageClassName === undefined) return classChange(desired.storageClass);
  const mayGrow = canGrow(storageClassName, classes) && claim.status?.phase === 'Bound';
  return mayGrow ? growth(desired.size, claim.spec) : undefined;
}

/** Describes a requested change that is impossible, and what to do. Returns undefined if there is none. */
export function impossibleChange(
  desired: DesiredClaim | undefined,
  claim: PersistentVolumeClaim | undefined,
  classes: readonly StorageClass[],
): string | undefined {
  if (desired === undefined || claim?.spec === undefined) return undefined;
  const { storageClassName: present } = claim.spec;
  const { at, storageClass } = desired;
  if (present === undefined) return undefined;
  if (storageClass !== undefined && storageClass !== present)
    return (
      `${at}.storageClass is ${storageClass}, but the volume was created with ${present}, which cannot be changed. ` +
      `Write storageClass: ${present}, or leave it out`
    );
  return sizeProblem(desired, claim.spec, canGrow(present, classes));
}

function sizeProblem(desired: DesiredClaim, spec: ClaimSpec, mayGrow: boolean): string | undefined {
  const { at, sizeKey, size, most = size } = desired;
  const { resources, storageClassName } = spec;
  const present = quantity(resources?.requests?.storage) ?? most;
  const [key, value] = present < size || desired.most === undefined ? [sizeKey, size] : ['maxStorage', most];
  if (present === value) return undefined;
  const asked = `${at}.${key} is ${binarySize(value)}`;
  const has = binarySize(present);
  if (present > value) return `${asked}, but the volume has ${has} and never shrinks. Write ${key}: ${has}`;
  if (mayGrow) return undefined;
  return (
    `${asked}, but the storage class ${storageClassName} does not let the volume grow beyond ` +
    `${has}. Write ${key}: ${has}, or, if the class's driver can resize volumes, have the class allow it: ` +
    `kubectl patch storageclass ${storageClassName} --patch '{"allowVolumeExpansion":true}'`
  );
}

/**
 * Describes a claim that has less than it requests. The API server accepts a request that no driver will ever fulfil, and a cloud may
 * refuse one for hours. This is no reason to refuse a deployment, because an expansion that works looks the same for a while.
 */
export function pendingGrowth({ metadata, spec, status }: PersistentVolumeClaim): string | undefined {
  const has = quantity(status?.capacity?.storage);
  const requested = quantity(spec?.resources?.requests?.storage);
  if (has === undefined || requested === undefined || has >= requested) return undefined;
  return (
    `the volume ${metadata.name} has ${binarySize(has)}, and has not grown to ${binarySize(requested)} ` +
    `(${resizeState(status)}). If that lasts, a larger size does not help. ` +
    `See: kubectl describe pvc ${metadata.name} --namespace ${metadata.namespace}`
  );
}

function resizeState({ conditions = [] }: PersistentVolumeClaim['status'] = {}): string {
  const states = conditions
    .filter(({ status, type }) => status === 'True' && type.includes('Resiz'))
    .map(({ type, message }) => (message ? `${type}: ${message}` : type));
  return states.join('; ') || 'no driver has begun to resize it';
}

function canGrow(name: string, classes: readonly StorageClass[]): boolean {
  return classes.some(
    ({ metadata, allowVolumeExpansion }) => metadata.name === name && allowVolumeExpansion === true,
  );
}

function classChange(storageClassName: string | undefined): ClaimChange | undefined {
  if (storageClassName === undefined) return undefined;
  return { difference: 'spec.storageClassName', patch: { spec: { storageClassName } } };
}

function growth(bytes: number, { resources }: ClaimSpec): ClaimChange | undefined {
  const present = quantity(resources?.requests?.storage);
  if (present === undefined || present >= bytes) return undefined;
  const requests = { storage: binarySize(bytes) };
  return { difference: 'spec.resources.requests.storage', patch: { spec: { resources: { requests } } } };
}
