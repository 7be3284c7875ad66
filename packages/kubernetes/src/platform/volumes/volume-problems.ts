/** Decides what a cluster cannot do for an application's volumes. The controller, `deploy` and `doctor` all ask here. Pure. */
import { UserError, valueAt } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import type { KubeObject } from '@holdfast/kube';
import { isUsedByMany, type App, type Volume } from '@holdfast/spec';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import type { Provisioning } from '../objects/backup-objects.ts';
import {
  pendingGrowth,
  impossibleChange,
  type StorageClass,
  type DesiredClaim,
} from '../observe/claim-change.ts';
import type { PersistentVolumeClaim } from '../observe/kinds.ts';
import { SHARED, volumeClaims } from './volume-claims.ts';

export interface Storage {
  /** The application's claims. */
  readonly claims: readonly PersistentVolumeClaim[];
  readonly classes: readonly StorageClass[];
}

/** A storage class does not state its access modes. These provisioners attach a file system to one node only. */
const SINGLE_NODE_PROVISIONERS: ReadonlySet<string> = new Set([
  'ebs.csi.aws.com',
  'ebs.csi.eks.amazonaws.com',
  'kubernetes.io/aws-ebs',
  'pd.csi.storage.gke.io',
  'kubernetes.io/gce-pd',
  'disk.csi.azure.com',
  'kubernetes.io/azure-disk',
  'cinder.csi.openstack.org',
  'kubernetes.io/cinder',
  'dobs.csi.digitalocean.com',
  'csi.hetzner.cloud',
  'linodebs.csi.linode.com',
  'blockvolume.csi.oraclecloud.com',
  'rancher.io/local-path',
  'openebs.io/local',
  'topolvm.io',
]);
/** Rook puts its namespace before this. */
const CEPH_BLOCKS = 'rbd.csi.ceph.com';
/** These make a new volume writable for any user. */
const OPEN_PROVISIONERS: ReadonlySet<string> = new Set(['efs.csi.aws.com', 'file.csi.azure.com']);
const ONE_POD = 'ReadWriteOncePod';
const NO_PROVISIONER = 'kubernetes.io/no-provisioner';
const DEFAULT_CLASS = 'storageclass.kubernetes.io/is-default-class';

export function storageIn(view: ClusterView, ref: AppRef): Storage {
  return { claims: view.of('PersistentVolumeClaim', ref), classes: view.all('StorageClass') };
}

/** Of several default classes, Kubernetes takes the newest. */
export function classOf(
  { storageClass }: { readonly storageClass?: string | undefined },
  classes: readonly StorageClass[],
): StorageClass | undefined {
  if (storageClass !== undefined) return classes.find(({ metadata }) => metadata.name === storageClass);
  return classes
    .filter(({ metadata }) => metadata.annotations?.[DEFAULT_CLASS] === 'true')
    .toSorted(
      (a, b) =>
        Date.parse(a.metadata.creationTimestamp ?? '') - Date.parse(b.metadata.creationTimestamp ?? ''),
    )
    .at(-1);
}

/** Returns whether a class creates a volume before its pod has a node, afterwards, or never, because an administrator does. */
export function provisions(storageClass: string | undefined, classes: readonly StorageClass[]): Provisioning {
  const found = classOf({ storageClass }, classes);
  if ((found?.provisioner ?? NO_PROVISIONER) === NO_PROVISIONER) return 'never';
  return valueAt(found, 'volumeBindingMode') === 'WaitForFirstConsumer' ? 'near the pod' : 'anywhere';
}

/**
 * Returns a warning for each shared volume that the services could not write to. By default, Kubernetes applies `fsGroup` only to a
 * driver's ReadWriteOnce volumes.
 */
export function ownershipWarnings(
  app: App,
  classes: readonly StorageClass[],
  drivers: readonly KubeObject[],
): string[] {
  return (app.volumes ?? []).flatMap((volume) => {
    const found = classOf(volume, classes);
    const { provisioner = '' } = found ?? {};
    const driver = drivers.find(({ metadata }) => metadata.name === provisioner);
    const isWritable =
      valueAt(driver, 'spec', 'fsGroupPolicy') === 'File' || OPEN_PROVISIONERS.has(provisioner);
    return driver === undefined || isWritable || !mayShare(found) || !isUsedByMany(app, volume)
      ? []
      : `${keyOf(volume)}: the driver ${provisioner} does not apply fsGroup to shared volumes, so only root may be able to write there. ` +
          "Set fsGroupPolicy: File in that CSIDriver, or give the folder to the service's user once";
  });
}

export function keyOf({ name, services }: Volume): string {
  return `services.${services[0]}.volumes.${name}`;
}

export function desiredClaim(volume: Volume): DesiredClaim {
  return { at: keyOf(volume), sizeKey: 'size', size: volume.size, storageClass: volume.storageClass };
}

/** Returns the changes of size and class that Kubernetes does not allow. The volumes keep working without them. */
export function changeProblems(app: App, { claims, classes }: Storage): string[] {
  const problems = volumeClaims(app, claims).flatMap(
    ({ volume, claim }) => impossibleChange(desiredClaim(volume), claim, classes) ?? [],
  );
  return [...new Set(problems)];
}

/** Returns why a volume is not as requested: a service's that cannot be changed, or any that has not grown. */
export function unmetRequest(app: App, storage: Storage): string | undefined {
  return [...changeProblems(app, storage), ...storage.claims.map(pendingGrowth)].find(Boolean);
}

/** Returns the names of the volumes that several pods share, although only one node can mount them. An existing claim decides. */
export function oneNodeVolumes(app: App, { claims, classes }: Storage): string[] {
  const existing = volumeClaims(app, claims);
  const isShareable = (volume: Volume): boolean => {
    const claim = existing.find((one) => one.volume === volume)?.claim;
    return claim === undefined ? mayShare(classOf(volume, classes)) : hasMode(claim, SHARED);
  };
  return (app.volumes ?? [])
    .filter((volume) => isUsedByMany(app, volume) && !isShareable(volume))
    .map(({ name }) => name);
}

/** Tells the price of each volume that keeps its pods on one node. */
export function oneNodeWarnings(app: App, storage: Storage): string[] {
  const names = oneNodeVolumes(app, storage);
  const others = storage.classes.filter(mayShare).map(({ metadata }) => metadata.name);
  const hint = others.length === 0 ? 'such as one for NFS' : `perhaps ${others.join(' or ')}`;
  return (app.volumes ?? [])
    .filter(({ name }) => names.includes(name))
    .map(
      (volume) =>
        `${keyOf(volume)}: ${usersOf(volume)} run on one node, because only one can mount this volume. They cannot outgrow that ` +
        `node, and are down while it is drained or lost. To spread them, move the files to a new volume whose storageClass has ${SHARED}, ${hint}`,
    );
}

/** Returns why several pods could not mount a volume that they share, even on one node. */
export function sharingProblems(app: App, { claims }: Storage): string[] {
  return volumeClaims(app, claims)
    .filter(({ volume, claim }) => isUsedByMany(app, volume) && hasMode(claim, ONE_POD))
    .map(
      ({ volume, claim }) =>
        `${keyOf(volume)}: ${usersOf(volume)} would share this volume, but its claim ${claim.metadata.name} was created with ` +
        `${ONE_POD}, which cannot be changed. Keep one service with instances: { min: 1, max: 1 } and ` +
        'strategy: recreate, or give the volume a new name and copy the files',
    );
}

/** @throws UserError, because a release would wait for ever for a volume that another pod has */
export function requireSharing(app: App, storage: Storage): void {
  const problems = sharingProblems(app, storage);
  if (problems.length > 0) throw new UserError(problems.join('\n'));
}

function hasMode({ spec }: PersistentVolumeClaim, mode: string): boolean {
  return spec?.accessModes?.includes(mode) === true;
}

function mayShare(storageClass: StorageClass | undefined): boolean {
  const { provisioner = '' } = storageClass ?? {};
  return !SINGLE_NODE_PROVISIONERS.has(provisioner) && !provisioner.endsWith(CEPH_BLOCKS);
}

function usersOf({ services }: Volume): string {
  return services.length > 1 ? listed(services) : `the instances of ${services[0]}`;
}
