/**
 * A compact encoding of a table with backup owners, because a Kubernetes object holds only 1 MiB. The fields that a
 * router reads are encoded as in any other table. The other arrays are split into byte planes, since their high bytes
 * are mostly equal and compress well. 100 instances after 100,000 random changes take 0.85 MB.
 */
import { deflateSync, inflateSync } from 'node:zlib';
import { noteStreamed } from '@holdfast/base/files';
import { SLOTS, type Member } from '@holdfast/sessions/protocol';
import { decodeTable, encodeTable, NOBODY, type EncodedTable, damaged } from '../owner-table.ts';
import type { ReplicatedTable } from './replicated-table.ts';

export interface CompactTable extends EncodedTable {
  readonly copies: {
    readonly instances: Readonly<Record<string, Omit<Member, 'id'>>>;
    readonly gone: readonly string[];
    /**
     * The deflated planes in base64: the low bytes of all backup owners, then their high bytes, and likewise for the
     * other arrays.
     */
    readonly planes: string;
  };
}

const NUMBERS = [
  { of: 'seconds', bytes: 2 },
  { of: 'terms', bytes: 4 },
  { of: 'ownerSince', bytes: 4 },
  { of: 'secondSince', bytes: 4 },
] as const;
const PLANES = NUMBERS.reduce((sum, { bytes }) => sum + bytes, 0);

export function encodeCompact(table: ReplicatedTable): CompactTable {
  const planes = new Uint8Array(PLANES * SLOTS);
  let plane = 0;
  for (const { of, bytes } of NUMBERS)
    for (let byte = 0; byte < bytes; byte += 1)
      writePlane(planes.subarray(SLOTS * plane++), table[of], 8 * byte);
  return {
    ...encodeTable(table),
    copies: {
      instances: Object.fromEntries(table.members.map(({ id, ...member }) => [id, member])),
      gone: table.gone,
      planes: deflateSync(planes, { level: 1 }).toString('base64'),
    },
  };
}

/**
 * Like every loop over all slots, this is a separate function so that V8 optimizes it. Users are waiting while it runs.
 */
function writePlane(plane: Uint8Array, numbers: Uint16Array | Uint32Array, shift: number): void {
  for (let slot = 0; slot < numbers.length; slot += 1) plane[slot] = (numbers[slot] ?? 0) >>> shift;
}

function readPlane(numbers: Uint16Array | Uint32Array, plane: Uint8Array, shift: number): void {
  for (let slot = 0; slot < numbers.length; slot += 1)
    numbers[slot] = (numbers[slot] ?? 0) | ((plane[slot] ?? 0) << shift);
}

/** @throws OperationError when `value` is not a table in this encoding */
export function decodeCompact(value: unknown): ReplicatedTable {
  const { copies, ...plain } = value as CompactTable;
  if (!Array.isArray(copies.gone)) throw damaged('the list of exited instances is missing');
  const table = decodeTable(plain);
  const members = table.owners.map((id) => ({ id, ...memberIn(copies, id) }));
  const { planes } = copies;
  const seconds = onDemand(secondsIn, planes);
  const epochs = onDemand(epochsIn, planes);
  const stray = strayIn(seconds(), members.length);
  if (stray !== undefined) throw damaged(`there is no instance ${stray}`);
  // These are seven eighths of a table's memory, and a controller does not read them while the table is settled.
  return {
    ...table,
    members,
    gone: [...copies.gone],
    get seconds() {
      return seconds();
    },
    get terms() {
      return epochs().terms;
    },
    get ownerSince() {
      return epochs().ownerSince;
    },
    get secondSince() {
      return epochs().secondSince;
    },
  };
}

/** Decodes on first use, and again after the garbage collector has taken the result. */
function onDemand<Value extends object>(decode: (planes: string) => Value, planes: string): () => Value {
  let held: WeakRef<Value> | undefined;
  return () => {
    const known = held?.deref();
    if (known !== undefined) return known;
    const value = decode(planes);
    held = new WeakRef(value);
    return value;
  };
}

function strayIn(seconds: Uint16Array, members: number): number | undefined {
  return seconds.find((second) => second !== NOBODY && second >= members);
}

function secondsIn(text: string): Uint16Array {
  return numbersIn(inflated(text), 'seconds', new Uint16Array(SLOTS));
}

type Epochs = Pick<ReplicatedTable, 'terms' | 'ownerSince' | 'secondSince'>;

function epochsIn(text: string): Epochs {
  const planes = inflated(text);
  const words = (name: keyof Epochs): Uint32Array => numbersIn(planes, name, new Uint32Array(SLOTS));
  return { terms: words('terms'), ownerSince: words('ownerSince'), secondSince: words('secondSince') };
}

/** Fills `numbers` from the planes of the array with this name. */
function numbersIn<Numbers extends Uint16Array | Uint32Array>(
  planes: Buffer,
  name: (typeof NUMBERS)[number]['of'],
  numbers: Numbers,
): Numbers {
  let plane = 0;
  for (const { of, bytes } of NUMBERS)
    for (let byte = 0; byte < bytes; byte += 1, plane += 1)
      if (of === name) readPlane(numbers, planes.subarray(SLOTS * plane), 8 * byte);
  return numbers;
}

function memberIn({ instances }: CompactTable['copies'], id: string): Omit<Member, 'id'> {
  const member = instances[id];
  if (member === undefined) throw damaged(`the entry of ${id} is missing`);
  return member;
}

function inflated(planes: string): Buffer {
  const length = PLANES * SLOTS;
  try {
    // With one chunk, the result is not allocated twice.
    const bytes = inflateSync(Buffer.from(planes, 'base64'), {
      maxOutputLength: length,
      chunkSize: length + 1,
    });
    // A new controller decodes the tables of all Apps in a row.
    noteStreamed(bytes);
    if (bytes.length === length) return bytes;
  } catch (cause) {
    throw damaged('its backup owners cannot be decompressed', cause);
  }
  throw damaged('its backup owners are incomplete');
}
