/** Checks the application's volumes against the cluster's storage classes and its existing claims. */
import { UserError } from '@holdfast/base';
import type { Finding } from '@holdfast/client';
import { isForbidden, RESOURCE_TYPES, unlessForbidden } from '@holdfast/kube';
import type { App } from '@holdfast/spec';
import type { PersistentVolumeClaim } from '../../platform/observe/kinds.ts';
import { volumeClaims } from '../../platform/volumes/volume-claims.ts';
import {
  changeProblems,
  classOf,
  keyOf,
  oneNodeWarnings,
  ownershipWarnings,
  sharingProblems,
  type Storage,
} from '../../platform/volumes/volume-problems.ts';
import { appSelector } from '../app-pods.ts';
import type { CheckInput } from './check.ts';

export async function checkVolumes(input: CheckInput): Promise<Finding | undefined> {
  const { app } = input;
  if (app?.volumes === undefined) return undefined;
  const storage = await readStorage(input, app);
  const problems = [...missingClasses(app, storage), ...blockers(app, storage)];
  if (problems.length > 0)
    return {
      check: 'volumes',
      ok: false,
      found: problems.join('\n'),
      remedy: 'change the file as described',
    };
  const warnings = await warningsOf(input, app, storage);
  if (warnings.length > 0) return { check: 'volumes', ok: true, warning: true, found: warnings.join('\n') };
  return { check: 'volumes', ok: true, found: app.volumes.map(({ name }) => name).join(', ') };
}

/**
 * The controller reports the same problems, so a user who may not read the storage classes is let through.
 * @throws UserError
 */
export async function requireVolumes(input: CheckInput, notify: (message: string) => void): Promise<void> {
  const { app } = input;
  if (app?.volumes === undefined) return;
  try {
    const storage = await readStorage(input, app);
    const problems = blockers(app, storage);
    if (problems.length > 0) throw new UserError(problems.join('\n'));
    for (const warning of await warningsOf(input, app, storage)) notify(`warning: ${warning}`);
  } catch (error) {
    if (!isForbidden(error)) throw error;
  }
}

async function warningsOf({ client }: CheckInput, app: App, storage: Storage): Promise<string[]> {
  const drivers = await client.list(RESOURCE_TYPES.CSIDriver).catch(unlessForbidden);
  return [...oneNodeWarnings(app, storage), ...ownershipWarnings(app, storage.classes, drivers?.items ?? [])];
}

function blockers(app: App, storage: Storage): string[] {
  return [...sharingProblems(app, storage), ...changeProblems(app, storage)];
}

async function readStorage({ client, namespace }: CheckInput, { name }: App): Promise<Storage> {
  const [claims, classes] = await Promise.all([
    client.list<PersistentVolumeClaim>(
      RESOURCE_TYPES.PersistentVolumeClaim,
      appSelector({ namespace, name }),
    ),
    client.list(RESOURCE_TYPES.StorageClass),
  ]);
  return { claims: claims.items, classes: classes.items };
}

/** An administrator may provision such a volume by hand, so this does not stop `deploy`. */
function missingClasses(app: App, { claims, classes }: Storage): string[] {
  const bound = volumeClaims(app, claims).filter(({ claim }) => claim.status?.phase === 'Bound');
  const names = classes.map(({ metadata }) => metadata.name).join(', ');
  return (app.volumes ?? [])
    .filter((volume) => classOf(volume, classes) === undefined && bound.every((one) => one.volume !== volume))
    .map((volume) => {
      const what =
        volume.storageClass === undefined
          ? 'default storage class'
          : `storage class "${volume.storageClass}"`;
      return `${keyOf(volume)}: the cluster has no ${what}. ${names === '' ? 'Install one' : `Set storageClass to one of ${names}`}`;
    });
}
