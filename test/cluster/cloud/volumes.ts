/** The control plane's half of both CSI drivers: it provisions, attaches, grows and deletes volumes. */
import { mkdir, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { quantity } from '@holdfast/kube';
import { DISK_DRIVER, SHARE_DRIVER, ZONE_LABEL } from './drivers.ts';
import { all, client, create, isReady, named, once, setStatus, TYPES, type Of } from './objects.ts';

/** All values are in ms. */
const TIMING = { attach: 2_000, detach: 2_000, detachFromDeadNode: 20_000 };
const GIBIBYTE = 1024 ** 3;

/** Clouds sell whole gibibytes. */
function sizeOf({ spec }: Of<'PersistentVolumeClaim'>): number {
  return GIBIBYTE * Math.ceil((quantity(spec?.resources?.requests?.['storage']) ?? 0) / GIBIBYTE);
}

export function reconcileVolumes(folder: string): void {
  for (const claim of all('PersistentVolumeClaim')) reconcileClaim(claim, folder);
  for (const attachment of all('VolumeAttachment')) reconcileAttachment(attachment);
  for (const { metadata, status } of all('PersistentVolume')) {
    const isAttached = all('VolumeAttachment').some(
      ({ spec }) => spec.source.persistentVolumeName === metadata.name,
    );
    if (status?.phase !== 'Released' || isAttached) continue;
    once(`delete ${metadata.name}`, async () => {
      await rm(join(folder, metadata.name), { recursive: true, force: true });
      await client.remove(TYPES.PersistentVolume, metadata);
    });
  }
}

function reconcileClaim(claim: Of<'PersistentVolumeClaim'>, folder: string): void {
  const name = `pvc-${claim.metadata.uid}`;
  const volume = named('PersistentVolume', name);
  if (volume === undefined && claim.status?.phase === 'Pending') provision(claim, name, join(folder, name));
  else if ((quantity(volume?.spec?.capacity?.['storage']) ?? Infinity) < sizeOf(claim))
    once(`grow ${name}`, () => grow(claim, name, join(folder, name)));
}

function zoneOf(node: string | undefined): string | undefined {
  return named('Node', node)?.metadata.labels?.[ZONE_LABEL];
}

function provision(claim: Of<'PersistentVolumeClaim'>, name: string, path: string): void {
  const { annotations = {}, namespace, uid } = claim.metadata;
  const { accessModes, storageClassName } = { accessModes: [''], ...claim.spec };
  const driver = annotations['volume.kubernetes.io/storage-provisioner'] ?? '';
  const zone = zoneOf(annotations['volume.kubernetes.io/selected-node']);
  const isDisk = driver === DISK_DRIVER && zone !== undefined && !accessModes.includes('ReadWriteMany');
  if (!isDisk && driver !== SHARE_DRIVER) return;
  const inZone = { matchExpressions: [{ key: ZONE_LABEL, operator: 'In', values: [zone] }] };
  const spec = {
    accessModes,
    storageClassName,
    capacity: { storage: `${sizeOf(claim) / GIBIBYTE}Gi` },
    claimRef: { namespace, name: claim.metadata.name, uid },
    persistentVolumeReclaimPolicy: 'Delete',
    csi: { driver, volumeHandle: name, ...(isDisk && { fsType: 'xfs' }) },
    ...(isDisk && { nodeAffinity: { required: { nodeSelectorTerms: [inZone] } } }),
  };
  once(`provision ${name} for ${claim.metadata.name}`, async () => {
    if (isDisk) await writeFile(path, '', { flag: 'a' }).then(() => truncate(path, sizeOf(claim)));
    else await mkdir(path, { recursive: true, mode: 0o755 });
    await create(
      'PersistentVolume',
      { name, annotations: { 'pv.kubernetes.io/provisioned-by': driver } },
      { spec },
    );
  });
}

/** The kubelet then grows the file system. */
async function grow(claim: Of<'PersistentVolumeClaim'>, name: string, path: string): Promise<void> {
  const capacity = { storage: `${sizeOf(claim) / GIBIBYTE}Gi` };
  await truncate(path, sizeOf(claim));
  await setStatus('PersistentVolumeClaim', claim, {
    allocatedResources: capacity,
    allocatedResourceStatuses: { storage: 'NodeResizePending' },
    conditions: [{ type: 'FileSystemResizePending', status: 'True' }],
  });
  await client.mergePatch(TYPES.PersistentVolume, { name }, { spec: { capacity } });
}

/** Kubernetes itself asks for one attachment of a disk at a time, and waits until the finalizer is gone. */
function reconcileAttachment(attachment: Of<'VolumeAttachment'>): void {
  const { metadata, spec, status } = attachment;
  const { nodeName, source } = spec;
  const setFinalizers = (finalizers: string[]): Promise<unknown> =>
    client.mergePatch(TYPES.VolumeAttachment, metadata, { metadata: { finalizers } });
  if (metadata.deletionTimestamp !== undefined)
    once(`detach ${source.persistentVolumeName} from ${nodeName}`, async () => {
      await sleep(isReady(named('Node', nodeName)) ? TIMING.detach : TIMING.detachFromDeadNode);
      await setFinalizers([]);
    });
  else if (status?.attached !== true)
    once(`attach ${source.persistentVolumeName} to ${nodeName}`, async () => {
      await setFinalizers(['cloud.test/attacher']);
      await sleep(TIMING.attach);
      await setStatus('VolumeAttachment', attachment, { attached: true });
    });
}
