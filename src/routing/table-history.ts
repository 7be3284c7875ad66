/**
 * What became of an owner table of late: one record a change, kept beside the table, the latest first. It is for people
 * who ask why a user is where they are; nothing is decided by it. Bounded: a record has its figures, and as long as
 * there is room also which slots moved, so that the last moves of one slot can be told.
 */
import { z } from 'zod';
import { defined } from '../base/defined.ts';
import { ownerOfSlot, type OwnerTable } from './owner-table.ts';
import {
  flowsOf,
  formerOwner,
  hasLosses,
  joined,
  movesBetween,
  packMoves,
  unpackMoves,
  type Flow,
  type PackedMoves,
  type SlotMoves,
} from './slot-moves.ts';

/** So many changes are kept, */
const CHANGES_KEPT = 40;
/** so many characters of what says which slots moved, the latest change's always, */
const CHARACTERS_KEPT = 64 * 1024;
/** and so many lines of a change's figures. */
const FLOWS_KEPT = 20;
/** So soon after the one before a step belongs to the same change: busy slots are left alone for 10 s; ms. */
const IN_A_ROW = 30_000;

export interface TableChange {
  /** Of the table that it led to. */
  readonly epoch: number;
  /** Of the first table of it, where it took several. */
  readonly firstEpoch?: number | undefined;
  /** Milliseconds since the epoch of 1970; of the last table. */
  readonly at: number;
  /** For people; `{from}` and `{to}` in it are the instances that a slot went from and to. */
  readonly reason: string;
  /** How many slots have another owner since. */
  readonly moved: number;
  /** How many slots' sessions are lost, whoever owns them since. */
  readonly lost?: number | undefined;
  /** The largest ones. */
  readonly flows: readonly Flow[];
  /** What became of each slot. */
  readonly former?: PackedMoves;
}

/** One move of one slot. */
export interface SlotMove extends Pick<TableChange, 'epoch' | 'firstEpoch' | 'at' | 'reason'> {
  readonly from: string | null;
  readonly to: string | null;
  /** The sessions of the slot are lost; `to` may be an instance of the same name. */
  readonly lost?: boolean;
}

/** Sessions that nobody has any more. */
export interface Loss extends Pick<TableChange, 'epoch' | 'at' | 'reason'> {
  /** Whose sessions they were. */
  readonly slots: number;
}

const instance = z.string().nullable();
const tableHistory = z.array(
  z.object({
    epoch: z.int(),
    firstEpoch: z.int().optional(),
    at: z.number(),
    reason: z.string(),
    moved: z.int(),
    lost: z.int().optional(),
    flows: z.array(z.object({ from: instance, to: instance, slots: z.int(), lost: z.boolean().optional() })),
    former: z
      .object({ owners: z.array(instance), lostFrom: z.int().optional(), slots: z.base64() })
      .optional(),
  }),
);

/**
 * The history with the change from `before` to `after`, if an owner has changed or sessions are lost. Changes in a row for
 * the same reason are one: slots are handed over in many steps.
 */
export function withChange(
  history: readonly TableChange[],
  before: OwnerTable | undefined,
  after: OwnerTable,
  why: Pick<TableChange, 'at' | 'reason'>,
): TableChange[] {
  // What was recorded for a table that then did not come into force is not told.
  const earlier = history.filter(({ epoch }) => epoch < after.epoch);
  const moves = movesBetween(before, after);
  if (moves === undefined) return earlier;
  const [latest, ...others] = earlier;
  const whole = latest && joinedWith(latest, moves, why);
  if (latest === undefined || whole === undefined) return bounded([changeOf(moves, after, why), ...earlier]);
  const { firstEpoch = latest.epoch } = latest;
  return bounded([{ ...changeOf(whole, after, why), firstEpoch }, ...others]);
}

/** Undefined when the moves do not go on with the latest change. A loss stands for itself. */
function joinedWith(
  latest: TableChange,
  moves: SlotMoves,
  { at, reason }: Pick<TableChange, 'at' | 'reason'>,
): SlotMoves | undefined {
  const isNext = latest.reason === reason && at - latest.at <= IN_A_ROW;
  if (!isNext || latest.lost !== undefined || hasLosses(moves)) return undefined;
  const begun = latest.former && unpackMoves(latest.former);
  return begun && joined(begun, moves);
}

function changeOf(
  moves: SlotMoves,
  after: OwnerTable,
  { at, reason }: Pick<TableChange, 'at' | 'reason'>,
): TableChange {
  const flows = flowsOf(moves, after);
  const sum = (some: readonly Flow[]): number => some.reduce((total, { slots }) => total + slots, 0);
  return {
    epoch: after.epoch,
    at,
    reason,
    moved: sum(flows.filter(({ from, to }) => from !== to)),
    ...(hasLosses(moves) ? { lost: sum(flows.filter((flow) => flow.lost === true)) } : {}),
    flows: flows.slice(0, FLOWS_KEPT),
    former: packMoves(moves),
  };
}

/** The latest moves of a slot, the last one first, as far back as is known. */
export function movesOf(history: readonly TableChange[], table: OwnerTable, slot: number): SlotMove[] {
  const moves: SlotMove[] = [];
  let to = ownerOfSlot(table, slot) ?? null;
  for (const { epoch, firstEpoch, at, reason, former } of history) {
    // From here on it is not known where the slot was.
    if (former === undefined) break;
    const before = formerOwner(unpackMoves(former) ?? NO_MOVES, slot);
    if (before === undefined || epoch > table.epoch) continue;
    const { id: from, lost } = before;
    const why = reason.replaceAll('{from}', nameOf(from)).replaceAll('{to}', nameOf(to));
    moves.push({
      epoch,
      ...defined({ firstEpoch }),
      at,
      reason: why,
      from,
      to,
      ...(lost ? { lost } : {}),
    });
    to = from;
  }
  return moves;
}

function nameOf(id: string | null): string {
  return id ?? 'nobody';
}

const NO_MOVES: SlotMoves = { owners: [], lostFrom: 0, slots: new Uint16Array() };

/** The last time that sessions were lost, as far back as is known. */
export function latestLoss(history: readonly TableChange[]): Loss | undefined {
  for (const { epoch, at, reason, lost } of history)
    if (lost !== undefined) return { epoch, at, reason, slots: lost };
  return undefined;
}

/** A history as it was kept; what is damaged is as good as none, since nothing depends on it. */
export function parseHistory(value: unknown): TableChange[] {
  const parsed = tableHistory.safeParse(value);
  if (!parsed.success) return [];
  return parsed.data.map(({ former, ...change }) => (former === undefined ? change : { ...change, former }));
}

/** As `parseHistory`, from JSON. */
export function parseHistoryText(text: string | undefined): TableChange[] {
  try {
    return parseHistory(JSON.parse(text ?? '[]'));
  } catch {
    return [];
  }
}

function bounded(history: readonly TableChange[]): TableChange[] {
  let characters = 0;
  return history.slice(0, CHANGES_KEPT).map((record, age) => {
    characters += record.former?.slots.length ?? 0;
    if (age === 0 || characters <= CHARACTERS_KEPT) return record;
    const { former: _, ...figures } = record;
    return figures;
  });
}
