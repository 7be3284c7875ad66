/**
 * The `ring` table: consistent hashing (Karger and others, 1997) with the points of libketama (Richard Jones at
 * Last.fm, 2007). A member of average weight has 40 MD5 hashes of `ID-0`, `ID-1`, …, and each hash gives four 32-bit
 * little-endian points. A position on the ring belongs to the first point at or after it.
 *
 * Slots, not keys, are placed on the ring, at equal distances, and a user goes wherever their slot is. Points that fall
 * between two slots win nothing, so from about 400 members the table is less even than the underlying ring.
 */
import { hash } from 'node:crypto';
import { SLOTS } from '@holdfast/sessions/protocol';
import { NOBODY, type OwnerTable } from '../owner-table.ts';
import { nextTable, inOrder, type WeightedMember } from './member.ts';

const HASHES_PER_MEMBER = 40;
const POINTS_PER_HASH = 4;

/** 2^32 - 1 is 65,535 times 65,537, so the slots cover the ring exactly. */
const DISTANCE = (2 ** 32 - 1) / SLOTS;

/** Leaves room to pack a member's index and a point into one exact number. */
const INDEXES = 2 ** 16;

/** A `MakeTable` whose result does not depend on earlier tables. */
export function ringTable(
  previous: OwnerTable | undefined,
  service: string,
  members: readonly WeightedMember[],
): OwnerTable {
  const ordered = inOrder(members);
  const points = ringPoints(ordered);
  const slots = new Uint16Array(SLOTS).fill(NOBODY);
  let next = 0;
  for (let slot = 0; slot < SLOTS && points.length > 0; slot += 1) {
    while (next < points.length && Math.floor((points[next] ?? 0) / INDEXES) < slot * DISTANCE) next += 1;
    slots[slot] = (points[next === points.length ? 0 : next] ?? 0) % INDEXES;
  }
  const owners = ordered.map(({ id }) => id);
  return nextTable(previous, service, owners, slots);
}

/**
 * Returns all points in ascending order, each as point x 2^16 + member index. If two members share a point, the first
 * one gets it.
 */
export function ringPoints(members: readonly WeightedMember[]): Float64Array {
  const sum = members.reduce((total, { weight }) => total + weight, 0);
  // libketama computes this with 32-bit floats, and may be one lower when the result is an integer.
  const hashes = members.map(({ weight }) => Math.floor((HASHES_PER_MEMBER * members.length * weight) / sum));
  const points = new Float64Array(POINTS_PER_HASH * hashes.reduce((total, count) => total + count, 0));
  let at = 0;
  members.forEach(({ id }, index) => {
    for (let nth = 0; nth < (hashes[index] ?? 0); nth += 1) {
      // A string with one character for each byte is much cheaper than a Buffer.
      const digest = hash('md5', `${id}-${nth}`, 'binary');
      for (let byte = 0; byte < digest.length; byte += 4, at += 1)
        points[at] = littleEndian(digest, byte) * INDEXES + index;
    }
  });
  return points.sort();
}

function littleEndian(bytes: string, at: number): number {
  const high = (bytes.charCodeAt(at + 3) << 8) | bytes.charCodeAt(at + 2);
  return high * 2 ** 16 + ((bytes.charCodeAt(at + 1) << 8) | bytes.charCodeAt(at));
}
