/**
 * Encodes a full table as docs/internals/session-handoff-protocol.md specifies. Encoding and decoding take several ms while users may be
 * waiting, so frequent changes use the deltas in `table-changes.ts`.
 */
import { deflateSync, inflateSync } from 'node:zlib';
import { isMap, OperationError } from '@holdfast/base';
import { SLOTS } from './slot.ts';
import { NOBODY, type Member, type HandoffTable } from './handoff-table.ts';

const BYTES_PER_SLOT = 16;

/** The part of an encoded table that lists the instances. */
export interface EncodedMembers {
  readonly service: string;
  readonly epoch: number;
  /** The keys of `instances`, for languages with unordered maps. */
  readonly order?: readonly string[];
  readonly instances: Readonly<Record<string, Omit<Member, 'id'>>>;
  readonly gone: readonly string[];
}

/** A table as JSON. `slots` is base64 of zlib-compressed (RFC 1950) data, with 16 bytes per slot. */
export interface EncodedHandoffTable extends EncodedMembers {
  readonly slots: string;
}

export function encodeMembers({ service, epoch, members, gone }: HandoffTable): EncodedMembers {
  return {
    service,
    epoch,
    order: members.map(({ id }) => id),
    instances: Object.fromEntries(members.map(({ id, ...member }) => [id, member])),
    gone: [...gone],
  };
}

export function encodeHandoffTable(table: HandoffTable): EncodedHandoffTable {
  const bytes = new DataView(new ArrayBuffer(SLOTS * BYTES_PER_SLOT));
  writeSlots(bytes, table);
  return { ...encodeMembers(table), slots: deflateSync(bytes, { level: 1 }).toString('base64') };
}

/**
 * Like every loop over all slots, this is a function of its own that uses only local constants. V8 deoptimises when it
 * reaches code after such a loop, and reloads imports and properties in every iteration. That is five times slower,
 * while users wait.
 */
function writeSlots(
  bytes: DataView,
  { owners, seconds, terms, ownerSince, secondSince }: HandoffTable,
): void {
  const size = BYTES_PER_SLOT;
  for (let slot = 0; slot < owners.length; slot += 1) {
    const at = slot * size;
    bytes.setUint16(at, owners[slot] ?? 0, true);
    bytes.setUint16(at + 2, seconds[slot] ?? 0, true);
    bytes.setUint32(at + 4, terms[slot] ?? 0, true);
    bytes.setUint32(at + 8, ownerSince[slot] ?? 0, true);
    bytes.setUint32(at + 12, secondSince[slot] ?? 0, true);
  }
}

/** @throws OperationError if `value` is not an `EncodedHandoffTable` */
export function decodeHandoffTable(value: unknown): HandoffTable {
  const head = decodeMembers(value);
  const { slots: text } = value as Partial<EncodedHandoffTable>;
  if (typeof text !== 'string') throw invalidTable('slots are needed');
  const slots = inflated(text);
  const arrays = unownedSlots();
  readSlots(slots, arrays, head.members.length);
  return { ...head, ...arrays };
}

/**
 * Decodes the instances of a full or delta table.
 * @throws OperationError
 */
export function decodeMembers(value: unknown): Pick<HandoffTable, 'service' | 'epoch' | 'members' | 'gone'> {
  if (!isEncoded(value)) throw invalidTable('service, epoch, instances and gone are needed');
  const { service, epoch, gone } = value;
  const members = Object.entries(value.instances).map(([id, member]) => toMember(id, member));
  return { service, epoch, members, gone: new Set(gone) };
}

type SlotArrays = Pick<HandoffTable, 'owners' | 'seconds' | 'terms' | 'ownerSince' | 'secondSince'>;

export function unownedSlots(): SlotArrays {
  return {
    owners: new Uint16Array(SLOTS).fill(NOBODY),
    seconds: new Uint16Array(SLOTS).fill(NOBODY),
    terms: new Uint32Array(SLOTS),
    ownerSince: new Uint32Array(SLOTS),
    secondSince: new Uint32Array(SLOTS),
  };
}

/** This loop is a function of its own, for the reason given at `writeSlots`. */
function readSlots(
  slots: DataView,
  { owners, seconds, terms, ownerSince, secondSince }: SlotArrays,
  members: number,
): void {
  const size = BYTES_PER_SLOT;
  const nobody = NOBODY;
  for (let slot = 0; slot < owners.length; slot += 1) {
    const at = slot * size;
    const owner = slots.getUint16(at, true);
    const second = slots.getUint16(at + 2, true);
    if (owner >= members && owner !== nobody) throw invalidTable(`there is no instance ${owner}`);
    if (second >= members && second !== nobody) throw invalidTable(`there is no instance ${second}`);
    owners[slot] = owner;
    seconds[slot] = second;
    terms[slot] = slots.getUint32(at + 4, true);
    ownerSince[slot] = slots.getUint32(at + 8, true);
    secondSince[slot] = slots.getUint32(at + 12, true);
  }
}

function inflated(slots: string): DataView {
  const length = SLOTS * BYTES_PER_SLOT;
  try {
    const bytes = inflateSync(Buffer.from(slots, 'base64'), { maxOutputLength: length });
    if (bytes.length !== length) throw invalidTable(`${bytes.length} bytes of slots instead of ${length}`);
    return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  } catch (cause) {
    if (cause instanceof OperationError) throw cause;
    throw invalidTable('the slots cannot be inflated', cause);
  }
}

function toMember(id: string, value: unknown): Member {
  if (!isMap(value)) throw invalidTable(`instance ${id} is not an object`);
  const { incarnation, url, http } = value;
  if (typeof incarnation !== 'string' || typeof url !== 'string' || typeof http !== 'string') {
    throw invalidTable(`instance ${id} needs incarnation, url and http`);
  }
  return { id, incarnation, url, http };
}

function isEncoded(value: unknown): value is EncodedMembers {
  return (
    isMap(value) &&
    typeof value['service'] === 'string' &&
    Number.isInteger(value['epoch']) &&
    Number(value['epoch']) >= 1 &&
    isMap(value['instances']) &&
    Array.isArray(value['gone'])
  );
}

export function invalidTable(what: string, cause?: unknown): OperationError {
  return new OperationError(`This is not a table: ${what}`, { cause });
}
