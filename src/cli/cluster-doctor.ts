/** `doctor --context`: what is missing on a cluster, and how to get it. */
import { UserError } from '../base/errors.ts';
import type { App } from '../app/model.ts';
import { locateApp } from '../app/load.ts';
import { checkCluster } from '../client/kubernetes/cluster-checks.ts';
import { clusterDotenvClashes, loadClusterFile } from '../client/kubernetes/cluster-file.ts';
import { clusterOf } from './cluster-place.ts';
import { dotenvFinding, type Finding } from './finding.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

/** Checks that need the application are skipped when there is no file. */
export async function clusterFindings(options: CommonOptions, context: VerbContext): Promise<Finding[]> {
  const { client, namespace } = await clusterOf(options, context);
  const { app, finding, clashes = [] } = await fileFinding(options, context);
  return [...(await checkCluster({ client, namespace, app })), finding, ...clashes.map(dotenvFinding)];
}

async function fileFinding(
  options: CommonOptions,
  { cwd }: VerbContext,
): Promise<{ app: App | undefined; finding: Finding; clashes?: string[] }> {
  const check = 'file';
  const location = await locateApp(options.app, cwd).catch(userError);
  if (location instanceof UserError)
    return { app: undefined, finding: { check, ok: options.app === undefined, found: location.message } };
  const read = await loadClusterFile(location.file, cwd).catch(userError);
  if (read instanceof UserError)
    return { app: undefined, finding: { check, ok: false, found: read.message, remedy: 'correct the file' } };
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
