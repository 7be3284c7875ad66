/** Proves that one state of a log extends another. Hashes from the database are verified, never trusted. */
import { LogIncomplete, rootOfHead, type LogHead, type LogReader } from './log-reader.ts';
import { isConsistent } from './merkle/check-proof.ts';
import { isWellFormed, treeRoot, type GrowingTree } from './merkle/growing-tree.ts';
import type { ProofMaker } from './merkle/proofs.ts';

export interface TreeHead {
  readonly size: number;
  readonly root: Buffer;
}

export interface ComparisonOptions {
  readonly reader: LogReader;
  /** About this many of the last entries are also recomputed from their payloads. */
  readonly recent: number;
}

/** `changed` is a log that is intact in itself and has another history. In a `damaged` one the tables contradict each other. */
export type LogVerdict = 'continues' | 'changed' | 'damaged';

/** Checks that a log in the database extends each of its earlier states. */
export async function compareLog(
  log: string,
  head: LogHead | undefined,
  earlier: readonly TreeHead[],
  { reader, recent }: ComparisonOptions,
): Promise<LogVerdict> {
  if (!(await reader.endsAtHead(log))) return 'damaged';
  if (head === undefined) return 'changed';
  const proofs = reader.proofs(log);
  try {
    if (!isWellFormed(head.tree) || !(await proofs.root(head.size)).equals(rootOfHead(head)))
      return 'damaged';
    if (recent > 0 && !(await reader.isSound(log, head.size, recent))) return 'damaged';
    return (await startsWith(head.tree, earlier, proofs)) ? 'continues' : 'changed';
  } catch (error) {
    if (error instanceof LogIncomplete) return 'damaged';
    throw error;
  }
}

async function startsWith(
  tree: GrowingTree,
  earlier: readonly TreeHead[],
  proofs: ProofMaker,
): Promise<boolean> {
  for (const { size, root } of earlier)
    if (size > tree.size || (await rootWithin(tree, size, proofs))?.equals(root) !== true) return false;
  return true;
}

/**
 * Returns the root of a tree's first `size` leaves, or undefined if the database cannot prove one.
 * @throws LogIncomplete
 */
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
