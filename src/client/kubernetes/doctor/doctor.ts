/** Runs the `doctor` checks for a cluster, and for the file that would be deployed to it. */
import { locateApp } from '../../../app/locate.ts';
import type { App } from '../../../app/model.ts';
import { UserError } from '../../../base/errors.ts';
import type { Target } from '../../app-client.ts';
import { backupFindings, dotenvFinding, type Finding } from '../../finding.ts';
import { connectCluster } from '../connection.ts';
import { clusterDotenvClashes, loadClusterFile } from '../deploy/cluster-file.ts';
import { checkCluster } from './cluster-checks.ts';

/** Checks that need the application are skipped when there is no file. */
export async function clusterFindings(target: Target): Promise<Finding[]> {
  const { client, namespace } = await connectCluster(target);
  const { app, finding, clashes = [] } = await fileFinding(target);
  return [
    ...(await checkCluster({ client, namespace, app })),
    finding,
    ...(app === undefined ? [] : backupFindings(app)),
    ...clashes.map(dotenvFinding),
  ];
}

async function fileFinding({
  app: path,
  cwd,
  values,
}: Target): Promise<{ app: App | undefined; finding: Finding; clashes?: string[] }> {
  const check = 'file';
  const location = await locateApp(path, cwd).catch(userError);
  if (location instanceof UserError)
    return { app: undefined, finding: { check, ok: path === undefined, found: location.message } };
  const read = await loadClusterFile({ app: location.file, cwd, values }).catch(userError);
  if (read instanceof UserError)
    return { app: undefined, finding: { check, ok: false, found: read.message, remedy: 'fix the file' } };
  return {
    app: read.app,
    finding: { check, ok: true, found: location.file },
    clashes: await clusterDotenvClashes(read),
  };
}

function userError(error: unknown): UserError {
  if (error instanceof UserError) return error;
  throw error;
}
