/**
 * The owner table, which maps users to instances. A user's key is hashed to one of 65,537 slots (a prime, as in
 * Maglev's large table), and each slot has at most one owner. The table is durable state: the controller creates it
 * once, its epoch only increases, and all routers use the same one. A table is never modified in place.
 */
import { endianness } from 'node:os';
import * as z from 'zod';
import { defined, OperationError } from '@holdfast/base';
import { slotOf, SLOTS } from '@holdfast/sessions/protocol';
import type { TableKind } from './options.ts';
import { eachCommonRange, eachRange, lengthOf, slotsOf, type SlotRange } from './slot-range.ts';

/** The value of a slot without an owner. */
export const NOBODY = 0xffff;

export interface OwnerTable {
  readonly service: string;
  /** The algorithm that built it. The default is `steady`. */
  readonly kind?: TableKind;
  /** The version, which starts at 1 and increases with every change. */
  readonly epoch: number;
  /** The instance ids. */
  readonly owners: readonly string[];
  /** The weights of `owners`. They are only stored if the next table depends on them and they are not all 1. */
  readonly weights?: readonly number[];
  /** For each slot, an index into `owners`, or `NOBODY`. It must not be modified. */
  readonly slots: Uint16Array;
}

/** A table as JSON. `slots` is the base64 of 65,537 little-endian 16-bit numbers (175 KB). */
export interface EncodedTable extends Omit<OwnerTable, 'slots'> {
  readonly slots: string;
}

const encodedTable = z.strictObject({
  service: z.string().min(1),
  kind: z.enum(['steady', 'maglev', 'ring', 'rendezvous']).optional(),
  epoch: z.int().min(1),
  owners: z.array(z.string().min(1)).max(NOBODY),
  weights: z.array(z.int().min(1)).optional(),
  slots: z.string(),
});
const base64 = z.object({ slots: z.base64() });

/** Returns the instance that owns a key, if any. */
export function ownerOf(table: OwnerTable, key: string): string | undefined {
  return ownerOfSlot(table, slotOf(key));
}

/** Returns the instance that owns a slot, if any. */
export function ownerOfSlot(table: OwnerTable, slot: number): string | undefined {
  return table.owners[table.slots[slot] ?? NOBODY];
}

/** Every reconciliation asks for these several times, and a table that scatters its slots has thousands of ranges. */
const countsByTable = new WeakMap<object, readonly number[]>();

/** Returns the number of slots of each owner, in the order of `owners`. */
export function slotCounts(table: Pick<OwnerTable, 'owners' | 'slots'>): number[] {
  const known = countsByTable.get(table);
  if (known !== undefined) return [...known];
  const counts = table.owners.map(() => 0);
  eachRange(table.slots, (place, from, to) => {
    if (place < counts.length) counts[place] = (counts[place] ?? 0) + to - from;
  });
  countsByTable.set(table, counts);
  return [...counts];
}

/** Returns the slots whose owner differs between two tables. Without `before`, no slot had an owner. */
export function changedSlots(before: OwnerTable | undefined, after: OwnerTable): number[] {
  return slotsOf(changedRanges(before, after));
}

/** An index that matches neither an owner nor `NOBODY`. */
const GONE = NOBODY - 1;

/** Like `changedSlots`, but returns ranges. All slots of a range had the same owner. */
export function changedRanges(before: OwnerTable | undefined, after: OwnerTable): SlotRange[] {
  const { owners, slots } = before ?? { owners: [], slots: new Uint16Array(SLOTS).fill(NOBODY) };
  const numbers = new Map(after.owners.map((owner, place) => [owner, place]));
  const places = owners.map((owner) => numbers.get(owner) ?? GONE);
  const found: SlotRange[] = [];
  eachCommonRange(slots, after.slots, (was, is, from, to) => {
    if ((places[was] ?? NOBODY) !== is) found.push({ from, to });
  });
  return found;
}

/** Returns the number of slots whose owner differs between two tables. Without `before`, no slot had an owner. */
export function movedSlots(before: OwnerTable | undefined, after: OwnerTable): number {
  return lengthOf(changedRanges(before, after));
}

export function encodeTable(table: OwnerTable): EncodedTable {
  const { buffer, byteOffset, byteLength } = table.slots;
  return {
    service: table.service,
    ...defined({ kind: table.kind }),
    epoch: table.epoch,
    owners: [...table.owners],
    ...defined({ weights: table.weights }),
    slots: littleEndian(Buffer.from(buffer, byteOffset, byteLength)).toString('base64'),
  };
}

/** Converts between host byte order and the stored byte order, in either direction. */
function littleEndian(bytes: Buffer): Buffer {
  return endianness() === 'LE' ? bytes : Buffer.from(bytes).swap16();
}

/** @throws OperationError when `value` is not a valid `EncodedTable` */
export function decodeTable(value: unknown): OwnerTable {
  const parsed = encodedTable.safeParse(value);
  if (!parsed.success) throw damaged(z.prettifyError(parsed.error), parsed.error);
  const { service, kind, epoch, owners, weights } = parsed.data;
  const bytes = bytesOf(parsed.data.slots);
  if (bytes.length !== SLOTS * 2) {
    throw damaged(`${bytes.length} bytes of slots instead of ${SLOTS * 2}`);
  }
  if (new Set(owners).size !== owners.length) throw damaged('an owner is listed twice');
  if (weights !== undefined && weights.length !== owners.length)
    throw damaged(`${weights.length} weights of ${owners.length} owners`);
  const slots = new Uint16Array(SLOTS);
  littleEndian(bytes).copy(new Uint8Array(slots.buffer));
  eachRange(slots, (owner, from) => {
    if (owner >= owners.length && owner !== NOBODY)
      throw damaged(`slot ${from} belongs to an owner that is not listed`);
  });
  return { service, epoch, owners, slots, ...defined({ kind, weights }) };
}

/** Text that survives a round trip is valid base64. Checking each character would take ten times as long. */
function bytesOf(slots: string): Buffer {
  const bytes = Buffer.from(slots, 'base64');
  const error = bytes.toString('base64') === slots ? undefined : base64.safeParse({ slots }).error;
  if (error !== undefined) throw damaged(z.prettifyError(error), error);
  return bytes;
}

export function damaged(what: string, cause?: unknown): OperationError {
  return new OperationError(`The stored owner table is damaged: ${what}`, { cause });
}
