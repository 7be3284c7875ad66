/** SHA-256 digests. They end up in stored data and in object names, so their form must not change. */
import { createHash, timingSafeEqual } from 'node:crypto';

/** Returns the SHA-256 of `content` as 64 hex digits. */
export function sha256(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

/** Returns the first 16 hex digits of the SHA-256, which is enough to tell revisions apart. */
export function shortDigest(content: string | Uint8Array): string {
  return sha256(content).slice(0, 16);
}

/** Compares two secrets in a time that reveals neither their content nor their length. An empty secret matches nothing. */
export function isSameSecret(given: string, expected: string): boolean {
  return expected !== '' && timingSafeEqual(Buffer.from(sha256(given)), Buffer.from(sha256(expected)));
}
