/** Verifies Merkle proofs with the algorithms of RFC 9162, sections 2.1.3.2 and 2.1.4.2. Pure. */
import { nodeHash } from './tree-hash.ts';

export interface Inclusion {
  readonly leaf: Buffer;
  /** The leaf's index, counted from 0. */
  readonly index: number;
  readonly size: number;
  readonly root: Buffer;
  readonly path: readonly Buffer[];
}

export function isIncluded({ leaf, index, size, root, path }: Inclusion): boolean {
  if (index < 0 || index >= size) return false;
  const sides = sidesOf(index, size - 1, path.length);
  const found = path.reduce((own, other, step) => joined(own, other, sides?.[step]), leaf);
  return sides !== undefined && found.equals(root);
}

export interface Consistency {
  readonly earlier: { readonly size: number; readonly root: Buffer };
  readonly later: { readonly size: number; readonly root: Buffer };
  readonly path: readonly Buffer[];
}

export function isConsistent({ earlier, later, path }: Consistency): boolean {
  if (earlier.size > later.size) return false;
  if (earlier.size === later.size) return path.length === 0 && earlier.root.equals(later.root);
  if (earlier.size === 0) return path.length === 0;
  const [first, ...rest] = isPowerOfTwo(earlier.size) ? [earlier.root, ...path] : path;
  let own = earlier.size - 1;
  let last = later.size - 1;
  while (isOdd(own)) {
    own = half(own);
    last = half(last);
  }
  const sides = sidesOf(own, last, rest.length);
  if (first === undefined || sides === undefined) return false;
  // The hashes on the left also belong to the earlier tree.
  const before = rest
    .filter((_, step) => sides[step] === 'left')
    .reduce((tree, other) => nodeHash(other, tree), first);
  const now = rest.reduce((tree, other, step) => joined(tree, other, sides[step]), first);
  return before.equals(earlier.root) && now.equals(later.root);
}

type Side = 'left' | 'right';

/** Returns the side on which each hash of a path is joined, or undefined if no valid path has this length. */
function sidesOf(index: number, lastIndex: number, length: number): Side[] | undefined {
  let own = index;
  let last = lastIndex;
  const sides: Side[] = [];
  for (let step = 0; step < length; step += 1) {
    if (last === 0) return undefined;
    if (isOdd(own) || own === last) {
      sides.push('left');
      while (!isOdd(own) && own !== 0) {
        own = half(own);
        last = half(last);
      }
    } else sides.push('right');
    own = half(own);
    last = half(last);
  }
  return last === 0 ? sides : undefined;
}

function joined(own: Buffer, other: Buffer, side: Side | undefined): Buffer {
  return side === 'left' ? nodeHash(other, own) : nodeHash(own, other);
}

function isOdd(number: number): boolean {
  return number % 2 === 1;
}

function half(number: number): number {
  return Math.floor(number / 2);
}

function isPowerOfTwo(number: number): boolean {
  return Number.isInteger(Math.log2(number));
}
