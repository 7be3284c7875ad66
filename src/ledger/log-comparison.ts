/** Proves that one state of a log continues another. The hashes that the database supplies are checked, never believed. */
import { LogIncomplete, rootOfHead, type LogHead, type LogReader } from './log-reader.ts';
import { isConsistent } from './merkle/check-proof.ts';
import { isWellFormed, treeRoot, type GrowingTree } from './merkle/growing-tree.ts';
import type { ProofMaker } from './merkle/proofs.ts';

export interface TreeHead {
  readonly size: number;
  readonly root: Buffer;
}

export interface Comparison {
  readonly reader: LogReader;
  /** About this many of the last entries are also recomputed from their payloads. */
  readonly recent: number;
}

/** Whether the log in the database starts with each of the earlier states, and has the entries that its head claims. */
export async function continues(
  head: LogHead,
  earlier: readonly TreeHead[],
  { reader, recent }: Comparison,
): Promise<boolean> {
  if (!isWellFormed(head.tree) || earlier.some(({ size }) => size > head.size)) return false;
  const proofs = reader.proofs(head.log);
  try {
    for (const { size, root } of earlier)
      if ((await rootWithin(head.tree, size, proofs))?.equals(root) !== true) return false;
    if (!(await proofs.root(head.size)).equals(rootOfHead(head))) return false;
    return recent === 0 || (await reader.isSound(head.log, head.size, recent));
  } catch (error) {
    if (error instanceof LogIncomplete) return false;
    throw error;
  }
}

/** The root of the first `size` leaves of a tree, or undefined when the database can't prove one. @throws LogIncomplete */
export async function rootWithin(
  tree: GrowingTree,
  size: number,
  proofs: ProofMaker,
): Promise<Buffer | undefined> {
  const later = { size: tree.size, root: treeRoot(tree) };
  if (size === later.size) return later.root;
  const [root, path] = await Promise.all([proofs.root(size), proofs.consistency(size, later.size)]);
  return isConsistent({ earlier: { size, root }, later, path }) ? root : undefined;
}
