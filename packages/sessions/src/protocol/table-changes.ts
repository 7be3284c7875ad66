/**
 * Encodes a table as a delta against earlier ones, so that a handoff step costs only what it changes. A slot's term
 * shows when it last changed. Consecutive slots with equal values share one entry.
 */
import {
  decodeMembers,
  encodeMembers,
  invalidTable,
  unownedSlots,
  type EncodedMembers,
} from './table-form.ts';
import { NOBODY, type Member, type HandoffTable } from './handoff-table.ts';

/** The first slot, the count, the owner, the backup owner, the term, and the two members' `since`. */
type DeltaEntry = readonly [number, number, number, number, number, number, number];
const NUMBERS = 7;

export interface EncodedChanges extends EncodedMembers {
  /** The delta applies to the table of this epoch or a later one. With 0 it needs none. */
  readonly after: number;
  readonly changes: readonly DeltaEntry[];
}

/** Returns the changes since epoch `after`, or undefined if they need more than `most` entries. */
export function encodeChanges(table: HandoffTable, after: number, most: number): EncodedChanges | undefined {
  const changes = stretchesAfter(table, after, most);
  return changes.length > most ? undefined : { ...encodeMembers(table), after, changes };
}

/** This loop is a function of its own, for the reason given at `writeSlots`. */
function stretchesAfter(table: HandoffTable, after: number, most: number): DeltaEntry[] {
  const { terms } = table;
  const found: DeltaEntry[] = [];
  for (let slot = 0; slot < terms.length && found.length <= most; slot += 1) {
    if ((terms[slot] ?? 0) <= after) continue;
    const end = endOfStretch(table, slot);
    found.push(stretchOf(table, slot, end - slot));
    slot = end - 1;
  }
  return found;
}

function endOfStretch(
  { owners, seconds, terms, ownerSince, secondSince }: HandoffTable,
  from: number,
): number {
  let to = from + 1;
  while (
    to < terms.length &&
    terms[to] === terms[from] &&
    owners[to] === owners[from] &&
    seconds[to] === seconds[from] &&
    ownerSince[to] === ownerSince[from] &&
    secondSince[to] === secondSince[from]
  )
    to += 1;
  return to;
}

function stretchOf(table: HandoffTable, slot: number, count: number): DeltaEntry {
  const { owners, seconds, terms, ownerSince, secondSince } = table;
  const owner = owners[slot] ?? NOBODY;
  const second = seconds[slot] ?? NOBODY;
  const term = terms[slot] ?? 0;
  return [slot, count, owner, second, term, ownerSince[slot] ?? 0, secondSince[slot] ?? 0];
}

export function isChanges(value: unknown): value is Pick<EncodedChanges, 'changes' | 'epoch'> {
  return typeof value === 'object' && value !== null && 'changes' in value;
}

/**
 * Applies a delta. Returns undefined if `known` is not a valid base for it.
 * @param spare a table that is no longer used, whose arrays are overwritten to hold the result
 * @throws OperationError if `value` is not an `EncodedChanges`
 */
export function applyChanges(
  known: HandoffTable | undefined,
  value: unknown,
  spare?: HandoffTable,
): HandoffTable | undefined {
  const head = decodeMembers(value);
  const { after, changes } = value as Partial<EncodedChanges>;
  if (!Number.isSafeInteger(after) || !Array.isArray(changes))
    throw invalidTable('after and changes are needed');
  const base = baseFor(Number(after), known);
  if (base === undefined || base.epoch >= head.epoch) return undefined;
  const table = { ...(base === known ? copyOf(base, spare) : base), ...head };
  renumberMembers(table, placesIn(head.members, base.members));
  for (const stretch of changes) change(table, stretch);
  if (table.owners.includes(UNNAMED) || table.seconds.includes(UNNAMED))
    throw invalidTable('a slot that has not changed belongs to an instance that is not named');
  return table;
}

function baseFor(after: number, known: HandoffTable | undefined): HandoffTable | undefined {
  if (known !== undefined) return known.epoch < after ? undefined : known;
  return after === 0 ? { service: '', epoch: 0, members: [], gone: new Set(), ...unownedSlots() } : undefined;
}

const ARRAYS = ['owners', 'seconds', 'terms', 'ownerSince', 'secondSince'] as const;

function copyOf(known: HandoffTable, spare: HandoffTable | undefined): HandoffTable {
  if (spare === undefined) return structuredClone(known);
  for (const name of ARRAYS) spare[name].set(known[name]);
  return spare;
}

/** The index for an instance that the new table no longer names. */
const UNNAMED = NOBODY - 1;

/** Maps the previous table's member indexes to this table's. Returns undefined if none has changed. */
function placesIn(members: readonly Member[], before: readonly Member[]): Uint16Array | undefined {
  const isSame = before.every(({ incarnation }, place) => members[place]?.incarnation === incarnation);
  if (isSame) return undefined;
  const places = new Uint16Array(NOBODY + 1).fill(NOBODY);
  before.forEach(({ incarnation }, place) => {
    const now = members.findIndex((member) => member.incarnation === incarnation);
    places[place] = now === -1 ? UNNAMED : now;
  });
  return places;
}

function renumberMembers({ owners, seconds }: HandoffTable, places: Uint16Array | undefined): void {
  if (places === undefined) return;
  renumber(owners, places);
  renumber(seconds, places);
}

function renumber(numbers: Uint16Array, places: Uint16Array): void {
  for (let slot = 0; slot < numbers.length; slot += 1) numbers[slot] = places[numbers[slot] ?? 0] ?? 0;
}

function change(table: HandoffTable, value: unknown): void {
  if (!isStretch(value, table))
    throw invalidTable('a change must be seven numbers that refer to existing slots and instances');
  const [slot, count, owner, second, term, ownerSince, secondSince] = value;
  const end = slot + count;
  table.owners.fill(owner, slot, end);
  table.seconds.fill(second, slot, end);
  table.terms.fill(term, slot, end);
  table.ownerSince.fill(ownerSince, slot, end);
  table.secondSince.fill(secondSince, slot, end);
}

function isStretch(value: unknown, { owners, members }: HandoffTable): value is DeltaEntry {
  if (!Array.isArray(value) || value.length !== NUMBERS) return false;
  const [slot, count, owner, second] = value as unknown as DeltaEntry;
  const isMember = (place: number): boolean => place === NOBODY || place < members.length;
  const isNumber = (number: unknown): boolean => Number.isSafeInteger(number) && Number(number) >= 0;
  return value.every(isNumber) && slot + count <= owners.length && isMember(owner) && isMember(second);
}
