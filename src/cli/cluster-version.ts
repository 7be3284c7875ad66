/** Compares the controller and the charts of a cluster with this CLI. */
import { readVersions } from '../client/kubernetes/cluster-versions.ts';
import { clusterMismatch } from '../platform/version-mismatch.ts';
import type { ClusterPlace } from './cluster-place.ts';
import { warnOfMismatch } from './running-version.ts';
import type { VerbContext } from './verb.ts';

export async function warnOfOtherVersions(
  { client, ref }: ClusterPlace,
  context: VerbContext,
): Promise<void> {
  warnOfMismatch(clusterMismatch(await readVersions(client, ref)), context);
}
