/**
 * Who owns which user. A key is hashed to one of 65,537 slots (a prime, as in Maglev's large table),
 * and a slot is owned by one instance or by nobody. The table is durable state: it is made once by the
 * controller, has an epoch that only grows, and every router works by the same one. A table is never
 * changed in place.
 */
import { z } from 'zod';
import { defined } from '../app/defined.ts';
import { OperationError } from '../app/failure.ts';
import type { TableKind } from '../app/model.ts';
import { slotOf, SLOTS } from '../protocol/slot.ts';

/** Value of a slot that nobody owns. */
export const NOBODY = 0xffff;

export interface OwnerTable {
  readonly service: string;
  /** How it was made; `steady` when that is not said. */
  readonly kind?: TableKind;
  /** Grows by one with every change; the first table has 1. */
  readonly epoch: number;
  /** Instance ids. */
  readonly owners: readonly string[];
  /** Of `owners`, in their order; where the next table follows from it, and not all are 1. */
  readonly weights?: readonly number[];
  /** Per slot the index into `owners`, or `NOBODY`. Not to be written to. */
  readonly slots: Uint16Array;
}

/** A table in JSON: `slots` is base64 of 65,537 little-endian 16-bit numbers (175 KB). */
export interface EncodedTable {
  readonly service: string;
  readonly kind?: TableKind;
  readonly epoch: number;
  readonly owners: readonly string[];
  readonly weights?: readonly number[];
  readonly slots: string;
}

const encodedTable = z.strictObject({
  service: z.string().min(1),
  kind: z.enum(['steady', 'maglev', 'ring', 'rendezvous']).optional(),
  epoch: z.int().min(1),
  owners: z.array(z.string().min(1)).max(NOBODY),
  weights: z.array(z.int().min(1)).optional(),
  slots: z.base64(),
});

/** The instance that owns a key; undefined when nobody does. */
export function ownerOf(table: OwnerTable, key: string): string | undefined {
  return ownerOfSlot(table, slotOf(key));
}

/** The instance that owns a slot; undefined when nobody does. */
export function ownerOfSlot(table: OwnerTable, slot: number): string | undefined {
  return table.owners[table.slots[slot] ?? NOBODY];
}

/** How many slots each owner has, in the order of `owners`. */
export function slotCounts(table: Pick<OwnerTable, 'owners' | 'slots'>): number[] {
  const counts = new Uint32Array(table.owners.length);
  countPlaces(counts, table.slots);
  return Array.from(counts);
}

/** As all loops over all slots, a function of its own: V8 makes it as fast as it can be. */
function countPlaces(counts: Uint32Array, places: Uint16Array): void {
  for (let from = 0, to = 0; from < places.length; from = to) {
    const place = places[from] ?? NOBODY;
    while (to < places.length && places[to] === place) to += 1;
    if (place < counts.length) counts[place] = (counts[place] ?? 0) + to - from;
  }
}

/** The slots that have another owner in `after` than in `before`; no table means that nobody owned any. */
export function changedSlots(before: OwnerTable | undefined, after: OwnerTable): number[] {
  if (before === undefined) return differences(new Uint16Array(SLOTS).fill(NOBODY), after.slots, UNMOVED);
  const isSame = before.owners.every((owner, place) => after.owners[place] === owner);
  return differences(before.slots, after.slots, isSame ? UNMOVED : placesIn(before.owners, after.owners));
}

/** By place in a table, the same place in the next one. */
const UNMOVED = Uint16Array.from({ length: NOBODY + 1 }, (_, place) => place);
/** The place of nobody and of no instance. */
const GONE = NOBODY - 1;

function placesIn(before: readonly string[], after: readonly string[]): Uint16Array {
  const places = new Uint16Array(NOBODY + 1).fill(NOBODY);
  const numbers = new Map(after.map((owner, place) => [owner, place]));
  before.forEach((owner, place) => (places[place] = numbers.get(owner) ?? GONE));
  return places;
}

function differences(before: Uint16Array, after: Uint16Array, places: Uint16Array): number[] {
  const found: number[] = [];
  for (let slot = 0; slot < after.length; slot += 1)
    if (places[before[slot] ?? 0] !== after[slot]) found.push(slot);
  return found;
}

/** How many slots have another owner in `after` than in `before`; no table means that nobody owned any. */
export function movedSlots(before: OwnerTable | undefined, after: OwnerTable): number {
  return changedSlots(before, after).length;
}

export function encodeTable(table: OwnerTable): EncodedTable {
  const bytes = new DataView(new ArrayBuffer(SLOTS * 2));
  writeOwners(bytes, table.slots);
  return {
    service: table.service,
    ...defined({ kind: table.kind }),
    epoch: table.epoch,
    owners: [...table.owners],
    ...defined({ weights: table.weights }),
    slots: Buffer.from(bytes.buffer).toString('base64'),
  };
}

function writeOwners(bytes: DataView, slots: Uint16Array): void {
  for (let slot = 0; slot < slots.length; slot += 1) bytes.setUint16(slot * 2, slots[slot] ?? 0, true);
}

/** @throws OperationError when `value` is not a table in the form of `EncodedTable`. */
export function decodeTable(value: unknown): OwnerTable {
  const parsed = encodedTable.safeParse(value);
  if (!parsed.success) throw damaged(z.prettifyError(parsed.error), parsed.error);
  const { service, kind, epoch, owners, weights } = parsed.data;
  const bytes = Buffer.from(parsed.data.slots, 'base64');
  if (bytes.length !== SLOTS * 2) {
    throw damaged(`${bytes.length} bytes of slots instead of ${SLOTS * 2}`);
  }
  if (new Set(owners).size !== owners.length) throw damaged('an owner is listed twice');
  if (weights !== undefined && weights.length !== owners.length)
    throw damaged(`${weights.length} weights of ${owners.length} owners`);
  const slots = readOwners(new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
  const stray = firstStray(slots, owners.length);
  if (stray !== -1) throw damaged(`slot ${stray} belongs to an owner that is not listed`);
  return { service, epoch, owners, slots, ...defined({ kind, weights }) };
}

function readOwners(bytes: DataView): Uint16Array {
  const slots = new Uint16Array(SLOTS);
  for (let slot = 0; slot < SLOTS; slot += 1) slots[slot] = bytes.getUint16(slot * 2, true);
  return slots;
}

/** The first slot of somebody beyond the owners; -1 when there is none. */
function firstStray(slots: Uint16Array, owners: number): number {
  for (let slot = 0; slot < slots.length; slot += 1) {
    const owner = slots[slot] ?? NOBODY;
    if (owner >= owners && owner !== NOBODY) return slot;
  }
  return -1;
}

function damaged(what: string, cause?: unknown): OperationError {
  return new OperationError(`The stored owner table is damaged: ${what}`, { cause });
}
