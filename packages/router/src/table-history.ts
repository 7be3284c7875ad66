/**
 * The recent history of an owner table: one record for each change, newest first, stored next to the table. It only
 * serves to explain why a user is where they are, and no decision depends on it. Its size is bounded. Every record has
 * its totals, and the newer ones also say which slots moved, so that one slot's last moves can be shown.
 */
import * as z from 'zod';
import { defined, orUndefined } from '@holdfast/base';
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

/** The number of changes that are kept. */
const CHANGES_KEPT = 40;
/** The total size of the per-slot data that is kept, in characters. The latest change always keeps its data. */
const CHARACTERS_KEPT = 64 * 1024;
/** The number of flows that are kept for each change. */
const FLOWS_KEPT = 20;
/** A step within this many ms of the previous one belongs to the same change. Busy slots are postponed for 10 s. */
const MERGE_WINDOW_MS = 30_000;

export interface TableChange {
  /** The epoch of the resulting table. */
  readonly epoch: number;
  /** The epoch of the first table, if the change took several. */
  readonly firstEpoch?: number | undefined;
  /** The time of the last table, in Unix ms. */
  readonly at: number;
  /** A description, in which `{from}` and `{to}` stand for a slot's previous and new owner. */
  readonly reason: string;
  /** The number of slots that changed owner. */
  readonly moved: number;
  /** The number of slots whose sessions were lost, whoever owns them now. */
  readonly lost?: number | undefined;
  /** The largest flows. */
  readonly flows: readonly Flow[];
  /** The previous owner of each slot. */
  readonly former?: PackedMoves;
}

export interface SlotMove extends Pick<TableChange, 'epoch' | 'firstEpoch' | 'at' | 'reason'> {
  readonly from: string | null;
  readonly to: string | null;
  /** Whether the slot's sessions were lost. `to` may then be a restarted instance with the same name. */
  readonly lost?: boolean;
}

/** A loss of sessions. */
export interface LostSessions extends Pick<TableChange, 'epoch' | 'at' | 'reason'> {
  /** The number of slots whose sessions were lost. */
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
 * Adds the change from `before` to `after` to the history, if an owner has changed or sessions were lost. Successive
 * changes with the same reason are merged, because a handoff takes many steps.
 */
export function withChange(
  history: readonly TableChange[],
  before: OwnerTable | undefined,
  after: OwnerTable,
  why: Pick<TableChange, 'at' | 'reason'>,
): TableChange[] {
  // Records of tables that never became active are dropped.
  const earlier = history.filter(({ epoch }) => epoch < after.epoch);
  const moves = movesBetween(before, after);
  if (moves === undefined) return earlier;
  const [latest, ...others] = earlier;
  const whole = latest && joinedWith(latest, moves, why);
  if (latest === undefined || whole === undefined) return bounded([changeOf(moves, after, why), ...earlier]);
  const { firstEpoch = latest.epoch } = latest;
  return bounded([{ ...changeOf(whole, after, why), firstEpoch }, ...others]);
}

/** Returns undefined if the moves do not continue the latest change. A loss is never merged. */
function joinedWith(
  latest: TableChange,
  moves: SlotMoves,
  { at, reason }: Pick<TableChange, 'at' | 'reason'>,
): SlotMoves | undefined {
  const isNext = latest.reason === reason && at - latest.at <= MERGE_WINDOW_MS;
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

/** Returns the known moves of a slot, newest first. */
export function movesOf(history: readonly TableChange[], table: OwnerTable, slot: number): SlotMove[] {
  const moves: SlotMove[] = [];
  let to = ownerOfSlot(table, slot) ?? null;
  for (const { epoch, firstEpoch, at, reason, former } of history) {
    // Older records do not say where the slot was.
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

/** Returns the most recent known loss of sessions. */
export function latestLoss(history: readonly TableChange[]): LostSessions | undefined {
  for (const { epoch, at, reason, lost } of history)
    if (lost !== undefined) return { epoch, at, reason, slots: lost };
  return undefined;
}

/** Parses a stored history. A corrupt one counts as empty, because nothing depends on it. */
export function parseHistory(value: unknown): TableChange[] {
  const parsed = tableHistory.safeParse(value);
  if (!parsed.success) return [];
  return parsed.data.map(({ former, ...change }) => (former === undefined ? change : { ...change, former }));
}

/** Like `parseHistory`, for JSON text. */
export function parseHistoryText(text: string | undefined): TableChange[] {
  return orUndefined(() => parseHistory(JSON.parse(text ?? '[]'))) ?? [];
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
