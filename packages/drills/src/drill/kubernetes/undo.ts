/** The commands that undo a fault on a cluster. They run in a process of their own, even if the drill is killed. */
import type { Target } from '@holdfast/client';
import { connectCluster, findClusterApp } from '@holdfast/kubernetes/drills';
import { undoBadRelease } from './bad-release.ts';
import { setSchedulable } from './drain-node.ts';

/** Undoes the `bad-release` drill. @param release `SERVICE=IMAGE`, as it was before the drill */
export async function restoreImage(target: Target, release: string): Promise<void> {
  await undoBadRelease(await findClusterApp(target), release);
}

/** Undoes the `drain-node` drill. */
export async function uncordonNode(target: Target, node: string): Promise<void> {
  await setSchedulable((await connectCluster(target)).client, node, true);
}
