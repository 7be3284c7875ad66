/** The claims of an application's volumes. Only `deleteData` ever ties them to the App. Pure. */
import { defined } from '@holdfast/base';
import { versionOf, type OwnerReference } from '@holdfast/kube';
import { isUsedByMany, type App, type Volume } from '@holdfast/spec';
import type { ClusterUpkeepStep } from '../upkeep.ts';
import { binarySize } from '../objects/container-settings.ts';
import { manifest, type DesiredObject, type Manifest } from '../objects/manifest.ts';
import { labelsOf, namesOf, SERVICE_LABEL } from '../objects/names.ts';
import type { PersistentVolumeClaim } from '../observe/kinds.ts';

export const SHARED = 'ReadWriteMany';

export interface VolumeClaim {
  readonly volume: Volume;
  /** The number of the instance whose own volume it is. */
  readonly ordinal: number | undefined;
  readonly claim: PersistentVolumeClaim;
}

export function claimName(app: App, { name, services: [service = ''] }: Volume, ordinal?: number): string {
  const names = namesOf(app.name);
  return ordinal === undefined ? names.volume(name) : names.instanceVolume(name, service, ordinal);
}

/** A StatefulSet creates the claims of per-instance volumes. These exist before the migrations, whose command may mount them. */
export function volumeObjects(app: App, namespace: string, oneNode: readonly string[] = []): DesiredObject[] {
  return (app.volumes ?? [])
    .filter(({ perInstance }) => !perInstance)
    .map((volume) => ({
      phase: 'database',
      part: 'volumes',
      manifest: claimManifest(app, volume, { namespace, isOnOneNode: oneNode.includes(volume.name) }),
    }));
}

interface ClaimOptions {
  readonly namespace: string;
  readonly ordinal?: number | undefined;
  /** Whether the pods that share it are kept on one node. */
  readonly isOnOneNode?: boolean;
}

export function claimManifest(
  app: App,
  volume: Volume,
  { namespace, ordinal, isOnOneNode = false }: ClaimOptions,
): Manifest {
  const {
    size,
    storageClass: storageClassName,
    services: [service = ''],
  } = volume;
  const labels = ordinal === undefined ? labelsOf(app.name, 'volumes') : labelsOf(app.name, service, service);
  return manifest(
    'v1 PersistentVolumeClaim',
    claimName(app, volume, ordinal),
    { namespace, labels },
    {
      spec: {
        accessModes: [isUsedByMany(app, volume) && !isOnOneNode ? SHARED : 'ReadWriteOnce'],
        ...defined({ storageClassName }),
        resources: { requests: { storage: binarySize(size) } },
      },
    },
  );
}

/** Finds the claims of the volumes in the file, including those of instances that a scale-down has removed. */
export function volumeClaims(app: App, claims: readonly PersistentVolumeClaim[]): VolumeClaim[] {
  return (app.volumes ?? []).flatMap((volume) =>
    claims.flatMap((claim) => {
      const { name } = claim.metadata;
      const ordinal = volume.perInstance ? Number(/\d+$/.exec(name)?.[0]) : undefined;
      return name === claimName(app, volume, ordinal) ? [{ volume, ordinal, claim }] : [];
    }),
  );
}

/**
 * Returns the owners that one of the App's claims should have, or undefined if it needs no change. This covers volumes that are no
 * longer in the file. A claim with the App among its owners outlives its StatefulSet.
 */
export function changedOwners(
  { metadata: { name, labels = {}, ownerReferences = [] } }: PersistentVolumeClaim,
  app: OwnerReference,
  deleteData: boolean,
): OwnerReference[] | undefined {
  const isVolume = SERVICE_LABEL in labels || name.startsWith(namesOf(app.name).volume(''));
  const others = ownerReferences.filter(({ uid }) => uid !== app.uid);
  const isOwned = others.length < ownerReferences.length;
  if (!isVolume || isOwned === deleteData) return undefined;
  return deleteData ? [...others, { ...app, controller: false, blockOwnerDeletion: false }] : others;
}

/** Makes the App own the claims that are to be deleted with it, and no others. */
export function claimOwnerSteps(
  claims: readonly PersistentVolumeClaim[],
  owner: OwnerReference,
  deleteData: boolean,
): ClusterUpkeepStep[] {
  return claims.flatMap((claim): ClusterUpkeepStep | [] => {
    const ownerReferences = changedOwners(claim, owner, deleteData);
    if (ownerReferences === undefined) return [];
    const patch = { metadata: { ...versionOf(claim), ownerReferences } };
    return { kind: 'patch', part: 'volumes', object: 'PersistentVolumeClaim', ref: claim.metadata, patch };
  });
}
