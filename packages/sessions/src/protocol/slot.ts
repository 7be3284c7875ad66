/** The slot of a user, as HAProxy's `xxh32,mod(65537)` computes it from the key's bytes. */
import { xxh32 } from './xxh32.ts';

export const SLOTS = 65_537;

/** Returns a key's slot. A string is hashed as UTF-8. */
export function slotOf(key: string | Uint8Array): number {
  return xxh32(typeof key === 'string' ? Buffer.from(key, 'utf8') : key) % SLOTS;
}

/** Returns the number of slots, from slot 0 on, whose users a canary with this percentage has. */
export function slotsOfShare(percent: number): number {
  return Math.floor((SLOTS * percent) / 100);
}

/** For a canary, identified clients are hashed into this many groups. One more follows, for the requests that are divided at random. */
export const CLIENT_GROUPS = 16;
