/** Runs the `doctor` checks for a cluster, and for the file that would be deployed to it. */
import { onlyUserError, UserError } from '@holdfast/base';
import {
  backupFindings,
  dotenvFinding,
  keyFindings,
  targetFlags,
  type Finding,
  type Target,
} from '@holdfast/client';
import { RESOURCE_TYPES } from '@holdfast/kube';
import { locateApp, type App } from '@holdfast/spec';
import { namesOf } from '../../platform/objects/names.ts';
import type { Secret } from '../../platform/observe/kinds.ts';
import { isKeyExported } from '../../platform/observe/observe-backup.ts';
import { connectCluster, type Cluster } from '../connection.ts';
import { clusterDotenvClashes, loadClusterFile } from '../deploy/cluster-file.ts';
import { checkCluster } from './cluster-checks.ts';

/** Checks that need the application are skipped when there is no file. */
export async function clusterFindings(target: Target): Promise<Finding[]> {
  const { client, namespace } = await connectCluster(target);
  const { app, finding, clashes = [] } = await fileFinding(target);
  return [
    ...(await checkCluster({ client, namespace, app, flags: targetFlags(target) })),
    finding,
    ...(app === undefined
      ? []
      : [...backupFindings(app), ...(await keyFinding({ client, namespace }, app, target))]),
    ...clashes.map(dotenvFinding),
  ];
}

/** A user who may not read Secrets gets the reminder from `status`. */
async function keyFinding({ client, namespace }: Cluster, app: App, target: Target): Promise<Finding[]> {
  if (app.backup === undefined) return [];
  const ref = { namespace, name: namesOf(app.name).backup };
  const secret = await client.get<Secret>(RESOURCE_TYPES.Secret, ref).catch(() => undefined);
  return keyFindings(app, secret && isKeyExported(secret), targetFlags(target));
}

async function fileFinding({
  app: path,
  cwd,
  values,
}: Target): Promise<{ app: App | undefined; finding: Finding; clashes?: string[] }> {
  const check = 'file';
  const location = await locateApp(path, cwd).catch(onlyUserError);
  if (location instanceof UserError)
    return { app: undefined, finding: { check, ok: path === undefined, found: location.message } };
  const read = await loadClusterFile({ app: location.file, cwd, values }).catch(onlyUserError);
  if (read instanceof UserError)
    return { app: undefined, finding: { check, ok: false, found: read.message, remedy: 'fix the file' } };
  return {
    app: read.app,
    finding: { check, ok: true, found: location.file },
    clashes: await clusterDotenvClashes(read),
  };
}
