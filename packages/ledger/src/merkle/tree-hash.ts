/** The hashes of RFC 6962, section 2.1. */
import { hash } from 'node:crypto';

export const HASH_BYTES = 32;

const NODE = Buffer.from([1]);

/** The root of an empty tree. */
export const EMPTY_ROOT = hash('sha256', '', 'buffer');

/** Hashes the UTF-8 encoding of a leaf. */
export function leafHash(data: string): Buffer {
  return hash('sha256', `\0${data}`, 'buffer');
}

export function nodeHash(left: Buffer, right: Buffer): Buffer {
  return hash('sha256', Buffer.concat([NODE, left, right]), 'buffer');
}

/** Returns the root over adjacent complete subtrees, given largest first. */
export function rootOf(subtrees: readonly Buffer[]): Buffer {
  if (subtrees.length === 0) return EMPTY_ROOT;
  return subtrees.reduceRight((right, left) => nodeHash(left, right));
}
