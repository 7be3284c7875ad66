import { randomUUID } from 'node:crypto';
import { UserError } from '@holdfast/base';
import { compareVersions } from '@holdfast/engine/status';
import { readVersions } from './cluster-versions.ts';
import type { ClusterApp } from './connection.ts';

/**
 * Returns the id of a new request for a change without overlap.
 * @throws UserError if the controller is older than this program, because it might ignore the request and let the versions overlap
 */
export async function recreateRequest({ client, ref }: Pick<ClusterApp, 'client' | 'ref'>): Promise<string> {
  const { cli, controller = cli } = await readVersions(client, ref);
  if (compareVersions(controller, cli) >= 0) return randomUUID();
  throw new UserError(
    `--recreate needs the controller ${cli}, but the cluster has ${controller}. Upgrade the controller first; see: holdfast doctor --context NAME`,
  );
}
