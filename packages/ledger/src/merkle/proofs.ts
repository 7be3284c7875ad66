/** Builds the proofs of RFC 6962, sections 2.1.1 and 2.1.2, and fetches the subtree hashes concurrently. */
import { EMPTY_ROOT, nodeHash } from './tree-hash.ts';

/** Returns the root of the complete subtree of 2 ** level leaves at index `position` of its level. */
export type SubtreeHash = (level: number, position: number) => Promise<Buffer>;

export class ProofMaker {
  readonly #subtree: SubtreeHash;

  constructor(subtree: SubtreeHash) {
    this.#subtree = subtree;
  }

  /** Returns the root of the leaves from `from` up to `size`. A subtree must begin at `from`. */
  async root(size: number, from = 0): Promise<Buffer> {
    return size === from ? EMPTY_ROOT : this.#range(from, size);
  }

  /** Proves that the leaf at `index` (from 0) is in the tree of `size` leaves. */
  async inclusion(index: number, size: number): Promise<Buffer[]> {
    const path: Promise<Buffer>[] = [];
    let from = 0;
    let to = size;
    while (to - from > 1) {
      const middle = from + largestPowerBelow(to - from);
      const isLeft = index < middle;
      path.push(isLeft ? this.#range(middle, to) : this.#range(from, middle));
      if (isLeft) to = middle;
      else from = middle;
    }
    return Promise.all(path.reverse());
  }

  /** Proves that the tree of `size` leaves extends the tree of `earlier` leaves. */
  async consistency(earlier: number, size: number): Promise<Buffer[]> {
    const path: Promise<Buffer>[] = [];
    if (earlier === 0 || earlier === size) return [];
    let from = 0;
    let to = size;
    // Descend until the remaining range is a complete subtree of the earlier tree.
    while (earlier !== to) {
      const middle = from + largestPowerBelow(to - from);
      const isLeft = earlier <= middle;
      path.push(isLeft ? this.#range(middle, to) : this.#range(from, middle));
      if (isLeft) to = middle;
      else from = middle;
    }
    // If that subtree is the whole earlier tree, the verifier already has its root.
    if (from > 0) path.push(this.#range(from, to));
    return Promise.all(path.reverse());
  }

  async #range(from: number, to: number): Promise<Buffer> {
    const leaves = to - from;
    const level = Math.log2(leaves);
    if (Number.isInteger(level) && from % leaves === 0) return this.#subtree(level, from / leaves);
    const middle = from + largestPowerBelow(leaves);
    const [left, right] = await Promise.all([this.#range(from, middle), this.#range(middle, to)]);
    return nodeHash(left, right);
  }
}

/** Returns the largest power of two below `count`, which must be at least 2. */
function largestPowerBelow(count: number): number {
  let power = 1;
  while (power * 2 < count) power *= 2;
  return power;
}
