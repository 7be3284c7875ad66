/** Builds the next owner table from the previous one and a draft of the new assignment. Pure. */
import { SLOTS, type Member } from '@holdfast/sessions/protocol';
import { NOBODY } from '../owner-table.ts';
import type { ReplicatedTable } from './replicated-table.ts';

/** A mutable assignment of slots. The members of the previous table come first and keep their indexes. */
export interface TableDraft {
  readonly members: readonly Member[];
  /** For each slot, an index into `members`, or `NOBODY`. */
  readonly owners: Uint16Array;
  readonly seconds: Uint16Array;
}

/** Returns the indexes of a slot's owner and backup owner. Each may be `NOBODY`. */
export function ownersAt({ owners, seconds }: TableDraft, slot: number): { owner: number; second: number } {
  return { owner: owners[slot] ?? NOBODY, second: seconds[slot] ?? NOBODY };
}

/**
 * Returns a draft that equals the table.
 * @param more additional members that may be given slots
 */
export function draftOf(table: ReplicatedTable | undefined, more: readonly Member[]): TableDraft {
  const named = new Set(table?.members.map(({ incarnation }) => incarnation));
  return {
    members: [...(table?.members ?? []), ...more.filter(({ incarnation }) => !named.has(incarnation))],
    owners: table?.slots.slice() ?? new Uint16Array(SLOTS).fill(NOBODY),
    seconds: table?.seconds.slice() ?? new Uint16Array(SLOTS).fill(NOBODY),
  };
}

/** The inputs of the next table other than the assignment. */
export interface NextTableInput {
  readonly service: string;
  /** The run ids that have exited since the previous table. */
  readonly gone?: readonly string[];
  /** An epoch that is already in use, although it is newer than the previous table. */
  readonly after?: number;
}

/** The number of exited run ids that are kept. Instances only ask about the owners of the previous table. */
const GONE_KEPT = 200;

/** Returns the table that follows `previous`, from which `draft` was made. It only lists members that have a slot. */
export function tableFromDraft(
  previous: ReplicatedTable | undefined,
  draft: TableDraft,
  { service, gone = [], after = 0 }: NextTableInput,
): ReplicatedTable {
  const before = previous ?? NO_TABLE;
  const epoch = Math.max(before.epoch, after) + 1;
  const { members, places } = namedMembers(draft);
  return {
    service,
    epoch,
    owners: members.map(({ id }) => id),
    members,
    gone: [...new Set([...before.gone, ...gone])].slice(-GONE_KEPT),
    slots: renumbered(draft.owners, places),
    seconds: renumbered(draft.seconds, places),
    ...epochsOf(before, draft, epoch),
  };
}

/** Computes the terms and the `since` epochs, without allocating anything for a single slot. */
function epochsOf(
  before: typeof NO_TABLE,
  draft: TableDraft,
  epoch: number,
): Pick<ReplicatedTable, 'terms' | 'ownerSince' | 'secondSince'> {
  const terms = new Uint32Array(SLOTS).fill(epoch);
  const ownerSince = new Uint32Array(SLOTS).fill(epoch);
  const secondSince = new Uint32Array(SLOTS).fill(epoch);
  // If epochs were skipped, some instance knows tables that are lost. Every slot then gets a new term, so that deltas
  // include all slots.
  if (epoch === before.epoch + 1) keepTerms(terms, draft, before);
  keepSince(ownerSince, draft.owners, before);
  keepSince(secondSince, draft.seconds, before);
  return { terms, ownerSince, secondSince };
}

/** Keeps the term of each slot whose owner and backup owner are unchanged. */
function keepTerms(terms: Uint32Array, { owners, seconds }: TableDraft, before: typeof NO_TABLE): void {
  const { slots: ownersBefore, seconds: secondsBefore, terms: termsBefore } = before;
  for (let slot = 0; slot < termsBefore.length; slot += 1)
    if (owners[slot] === ownersBefore[slot] && seconds[slot] === secondsBefore[slot])
      terms[slot] = termsBefore[slot] ?? 0;
}

/** Keeps a member's `since` epoch while it holds the slot in either role. The epoch is 0 if the role is vacant. */
function keepSince(since: Uint32Array, places: Uint16Array, before: typeof NO_TABLE): void {
  const { slots: owners, seconds, ownerSince, secondSince } = before;
  const nobody = NOBODY;
  for (let slot = 0; slot < places.length; slot += 1) {
    const place = places[slot];
    if (place === nobody) since[slot] = 0;
    else if (place === owners[slot]) since[slot] = ownerSince[slot] ?? 0;
    else if (place === seconds[slot]) since[slot] = secondSince[slot] ?? 0;
  }
}

function renumbered(numbers: Uint16Array, places: Uint16Array): Uint16Array {
  const found = new Uint16Array(SLOTS);
  for (let slot = 0; slot < numbers.length; slot += 1) found[slot] = places[numbers[slot] ?? 0] ?? 0;
  return found;
}

/** An index that matches neither a member nor `NOBODY`. */
const UNKNOWN = NOBODY - 1;

/**
 * The predecessor of the first table. It matches no slot, but its arrays have the usual length, for which the loops are
 * optimized.
 */
const NO_TABLE: Pick<
  ReplicatedTable,
  'epoch' | 'gone' | 'slots' | 'seconds' | 'terms' | 'ownerSince' | 'secondSince'
> = {
  epoch: 0,
  gone: [],
  slots: new Uint16Array(SLOTS).fill(UNKNOWN),
  seconds: new Uint16Array(SLOTS).fill(UNKNOWN),
  terms: new Uint32Array(SLOTS),
  ownerSince: new Uint32Array(SLOTS),
  secondSince: new Uint32Array(SLOTS),
};

function mark(used: Uint8Array, places: Uint16Array): void {
  for (let slot = 0; slot < places.length; slot += 1) used[places[slot] ?? 0] = 1;
}

/** Returns the members that have a slot, sorted by id, and a map from their draft indexes to their new indexes. */
function namedMembers({ members, owners, seconds }: TableDraft): { members: Member[]; places: Uint16Array } {
  const used = new Uint8Array(NOBODY + 1);
  mark(used, owners);
  mark(used, seconds);
  const named = members
    .map((member, index) => ({ member, index }))
    .filter(({ index }) => used[index] === 1)
    .toSorted((a, b) => (a.member.id < b.member.id ? -1 : 1));
  const places = new Uint16Array(NOBODY + 1).fill(NOBODY);
  named.forEach(({ index }, place) => (places[index] = place));
  return { members: named.map(({ member }) => member), places };
}
