/** Ledger entries, and how their Merkle leaves are computed. Pure. */
import { hash } from 'node:crypto';
import { leafHash } from './merkle/tree-hash.ts';

/** An entry as clients read it. */
export interface Entry {
  /** The gapless sequence number, counted from 1. */
  readonly seq: number;
  /** The time in RFC 3339, in UTC with microseconds, so that later entries also sort later as text. */
  readonly time: string;
  readonly key: string;
  /** Null after erasure. */
  readonly payload: string | null;
  /** The salt in hex. It is erased with the payload, which then cannot be guessed from its hash. */
  readonly salt: string | null;
  /** The hex SHA-256 of the hex salt followed by the payload. It survives erasure. */
  readonly hash: string;
}

/** The result of an append, which never changes for a given key. */
export interface Receipt extends Pick<Entry, 'seq' | 'time' | 'key' | 'hash'> {
  readonly log: string;
}

export const SALT_BYTES = 16;

/** Returns the hex SHA-256 of the hex salt followed by the payload. */
export function payloadHash(salt: string, payload: string): string {
  return hash('sha256', salt + payload);
}

/** Returns the leaf hash of an entry's number, time, payload hash and key, joined by newlines. */
export function entryLeaf({ seq, time, hash, key }: Pick<Entry, 'seq' | 'time' | 'hash' | 'key'>): Buffer {
  return leafHash(`${seq}\n${time}\n${hash}\n${key}`);
}

/** @param time microseconds since 1970 */
export function timeText(time: number): string {
  return timeWriter()(time);
}

/** Returns a faster `timeText` for consecutive times, which usually fall into the same millisecond. */
export function timeWriter(): (time: number) => string {
  let known = NaN;
  let text = '';
  return (time) => {
    const milliseconds = Math.floor(time / 1_000);
    if (milliseconds !== known) text = new Date(milliseconds).toISOString().slice(0, -1);
    known = milliseconds;
    return `${text}${String(time - milliseconds * 1_000).padStart(3, '0')}Z`;
  };
}
