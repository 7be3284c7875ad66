/** Keeps every deployment of a staging copy apart from its original, and not only the one that makes it. */
import type { Target } from '@holdfast/client';
import { unlessForbidden } from '@holdfast/kube';
import { appFromData } from '@holdfast/spec/parse';
import { locationInPod } from '../../platform/objects/backup-objects.ts';
import { ANNOTATIONS } from '../../platform/objects/names.ts';
import { findApp } from '../app-access.ts';
import type { Cluster } from '../connection.ts';
import type { ClusterFile } from './cluster-file.ts';
import { sharedAddresses, withoutKeys, type SharedKey } from './staging-copy.ts';

/** On a staging copy's App: the namespace of its original. */
export const ORIGINAL_ANNOTATION = 'holdfast.dev/original-namespace';

/** For the deployment that is part of a restore from the namespace `original`. */
export async function asNewCopy(
  file: ClusterFile,
  { client, namespace }: Cluster,
  original: string,
  target: Target,
): Promise<ClusterFile> {
  if (original === namespace) return file;
  const live = await findApp(client, { namespace: original, name: file.app.name });
  // An original that is gone will want its addresses back.
  return without(
    file,
    sharedAddresses(file.app, live === undefined ? file.app : appFromData(live.spec)),
    target,
  );
}

/** Returns the file as it is, unless the App that it would change is a staging copy. */
export async function asExistingCopy(
  file: ClusterFile,
  { client, namespace }: Cluster,
  target: Target,
): Promise<ClusterFile> {
  const { name, backup } = file.app;
  const find = (place: string): ReturnType<typeof findApp> =>
    findApp(client, { namespace: place, name }).catch(unlessForbidden);
  const annotations = (await find(namespace))?.metadata.annotations ?? {};
  const place = annotations[ORIGINAL_ANNOTATION];
  const original = place === undefined ? undefined : await find(place);
  const addresses = original === undefined ? [] : sharedAddresses(file.app, appFromData(original.spec));
  // It would need the credentials with which the original's archive can be read and deleted.
  const isOriginalsArchive =
    backup !== undefined && annotations[ANNOTATIONS.copyOf] === locationInPod(backup.to);
  if (!isOriginalsArchive) return without(file, addresses, target);
  const { backup: _, ...app } = file.app;
  return without({ ...file, app }, [...addresses, 'backup'], target);
}

function without(file: ClusterFile, keys: readonly SharedKey[], { notify }: Target): ClusterFile {
  if (keys.length === 0) return file;
  notify(`The copy is deployed without ${keys.join(', ')}, which the original uses.`);
  return { ...file, spec: withoutKeys(file.spec, keys) };
}
