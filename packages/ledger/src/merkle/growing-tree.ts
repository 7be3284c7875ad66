/** An append-only Merkle tree that keeps only its frontier: one complete subtree for each 1 bit of its size. Pure. */
import { HASH_BYTES, nodeHash, rootOf } from './tree-hash.ts';

export interface GrowingTree {
  readonly size: number;
  /** The roots of the complete subtrees, largest first. */
  readonly frontier: readonly Buffer[];
}

/** The root of a complete subtree of 2 ** level leaves, at index `position` of its level. */
export interface TreeNode {
  readonly level: number;
  readonly position: number;
  readonly hash: Buffer;
}

/** Only every eighth level is stored. The levels in between are computed from at most 256 stored nodes. */
export const STORED_LEVELS = 8;

export const EMPTY_TREE: GrowingTree = { size: 0, frontier: [] };

export interface Growth {
  readonly tree: GrowingTree;
  /** The newly completed nodes of the stored levels. */
  readonly nodes: readonly TreeNode[];
}

export function grow(tree: GrowingTree, leaves: readonly Buffer[]): Growth {
  const frontier = [...tree.frontier];
  const nodes: TreeNode[] = [];
  let { size } = tree;
  for (const leaf of leaves) {
    let hash = leaf;
    let level = 0;
    let position = size;
    // Sizes can exceed the 32 bits of bitwise operators.
    while (position % 2 === 1) {
      hash = nodeHash(frontier.pop() ?? hash, hash);
      position = (position - 1) / 2;
      level += 1;
      if (level % STORED_LEVELS === 0) nodes.push({ level, position, hash });
    }
    frontier.push(hash);
    size += 1;
  }
  return { tree: { size, frontier }, nodes };
}

/** Returns the root of a complete subtree, if it is part of the frontier. */
export function edgeNode(
  { size, frontier }: GrowingTree,
  level: number,
  position: number,
): Buffer | undefined {
  if (position % 2 === 1 || Math.floor(size / 2 ** level) !== position + 1) return undefined;
  return frontier[position.toString(2).replaceAll('0', '').length];
}

/** A frontier of the wrong length could have the right root and still grow into a different log. */
export function isWellFormed({ size, frontier }: GrowingTree): boolean {
  return frontier.length === size.toString(2).replaceAll('0', '').length;
}

export function isSameTree(one: GrowingTree, other: GrowingTree): boolean {
  return one.size === other.size && encodeFrontier(one).equals(encodeFrontier(other));
}

export function treeRoot({ frontier }: GrowingTree): Buffer {
  return rootOf(frontier);
}

export function encodeFrontier({ frontier }: GrowingTree): Buffer {
  return Buffer.concat(frontier);
}

export function decodeTree(size: number, frontier: Buffer): GrowingTree {
  const hashes = Array.from({ length: frontier.length / HASH_BYTES }, (_, index) =>
    frontier.subarray(index * HASH_BYTES, (index + 1) * HASH_BYTES),
  );
  return { size, frontier: hashes };
}
