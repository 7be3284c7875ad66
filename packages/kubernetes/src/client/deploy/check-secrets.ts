/** Tells which Secrets a deployment lacks, before it changes anything. */
import { UserError } from '@holdfast/base';
import { targetFlags, type Target } from '@holdfast/client';
import { secretEntries } from '@holdfast/client/operations';
import { isForbidden } from '@holdfast/kube';
import { neededSecrets, type App } from '@holdfast/spec';
import type { Cluster } from '../connection.ts';
import { clusterSecrets } from '../secrets.ts';

/**
 * A user who may deploy but not read Secrets is not checked.
 * @param isFatal whether a missing Secret stops the deployment, instead of causing a warning
 * @throws UserError with a command for each missing key
 */
export async function checkSecrets(
  cluster: Cluster,
  app: App,
  target: Target,
  isFatal: boolean,
): Promise<void> {
  const entries = await secretEntries(clusterSecrets(cluster), neededSecrets(app)).catch((error: unknown) => {
    if (isForbidden(error)) return [];
    throw error;
  });
  const commands = entries
    .filter(({ state }) => state === 'missing')
    .map(
      ({ secret, key, usedBy }) =>
        `  holdfast secret set ${secret} ${key ?? 'KEY'}${targetFlags(target)}   # for ${usedBy.join(', ')}`,
    );
  if (commands.length === 0) return;
  const lacks = `the namespace ${cluster.namespace} lacks secrets that the file needs`;
  if (isFatal)
    throw new UserError(
      [
        `${lacks}, so nothing was changed. Set them, or add --no-wait if something else will:`,
        ...commands,
      ].join('\n'),
    );
  target.notify([`warning: ${lacks}:`, ...commands].join('\n'));
}
