/**
 * Decides which requested changes can be made to a database's volume claim. Kubernetes allows setting a storage class
 * on a claim that has none, and growing a claim whose class supports expansion. Everything else is immutable, so it is
 * reported instead of attempted. Pure.
 */
import type { Database } from '../../../app/model.ts';
import type { KubeObject } from '../../../kube/kube-object.ts';
import { binarySize } from '../objects/container-settings.ts';
import { quantity } from '../../../kube/quantity.ts';
import type { PersistentVolumeClaim } from './kinds.ts';

export interface ClaimChange {
  /** The path of the field that differs. */
  readonly difference: string;
  /** A JSON merge patch. */
  readonly patch: object;
}

type ClaimSpec = NonNullable<PersistentVolumeClaim['spec']>;
type StorageClass = KubeObject & { readonly allowVolumeExpansion?: boolean };

/** Returns undefined when no change is both needed and possible. */
export function claimChange(
  database: Database | undefined,
  claim: PersistentVolumeClaim | undefined,
  classes: readonly StorageClass[],
): ClaimChange | undefined {
  if (database === undefined || database.topology === 'external' || claim?.spec === undefined)
    return undefined;
  const { storageClassName } = claim.spec;
  if (storageClassName === undefined) return classChange(database.storageClass);
  const mayGrow = canGrow(storageClassName, classes) && claim.status?.phase === 'Bound';
  return mayGrow ? growth(database.storage, claim.spec) : undefined;
}

/** Describes a requested change that is impossible, and what to do. Returns undefined if there is none. */
export function claimProblem(
  database: Database | undefined,
  claim: PersistentVolumeClaim | undefined,
  classes: readonly StorageClass[],
): string | undefined {
  if (database === undefined || database.topology === 'external' || claim?.spec === undefined)
    return undefined;
  const { storageClassName: present } = claim.spec;
  const { storageClass: wanted } = database;
  if (present === undefined) return undefined;
  if (wanted !== undefined && wanted !== present)
    return (
      `database.storageClass is ${wanted}, but the volume was created with ${present}, which cannot be changed. ` +
      `Write storageClass: ${present}, or leave it out`
    );
  return sizeProblem(database.storage, claim.spec, canGrow(present, classes));
}

function sizeProblem(
  bytes: number,
  { resources, storageClassName = '' }: ClaimSpec,
  mayGrow: boolean,
): string | undefined {
  const present = quantity(resources?.requests?.storage);
  if (present === undefined || present === bytes) return undefined;
  const [asked, has] = [binarySize(bytes), binarySize(present)];
  if (present > bytes)
    return `database.storage is ${asked}, but the volume has ${has} and never shrinks. Write storage: ${has}`;
  if (mayGrow) return undefined;
  return (
    `database.storage is ${asked}, but the storage class ${storageClassName} does not let the volume grow beyond ` +
    `${has}. Write storage: ${has}, or have the class allow it: ` +
    `kubectl patch storageclass ${storageClassName} --patch '{"allowVolumeExpansion":true}'`
  );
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
