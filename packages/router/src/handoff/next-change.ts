/**
 * The handoff planner. It derives the next change to an owner table from the active table and the instances' state. Pure.
 *
 * Sessions live in the memory of instances, which start, drain and die while users keep sending requests. Each user
 * hashes to a slot, and the table gives each slot an owner, which serves it, and a backup owner, which has a replica.
 * Editing the table alone would send users to an instance without their sessions. So the owner first sends the slots'
 * sessions (a handoff), and only then is the table of the next epoch published.
 *
 * The planner returns one change at a time, the most urgent first: replace lost members, cancel an unfinished handoff,
 * empty draining instances, restore missing replicas, and then even out owners and replicas. It is level-based and keeps
 * no state between changes, so a new controller simply continues from the active table.
 *
 * Invariants: a slot only leaves a live owner through a handoff, and only leaves a possibly live backup owner after
 * another instance has the replica. A member is only replaced without either if it has exited, or if it is unresponsive
 * and its successor has all the sessions.
 */
import assert from 'node:assert/strict';
import type { Member } from '@holdfast/sessions/protocol';
import { NOBODY } from '../owner-table.ts';
import { tableFromDraft } from './table-draft.ts';
import { replaceLost, type PublishChange } from './replace-lost.ts';
import { bestBackupOwners } from './backup-owners.ts';
import { chooseMove, countsOf, evenShares } from './shares.ts';
import { isResponding, placementsOf, viewOf, type HandoffState, type HandoffView } from './handoff-state.ts';
import { batchSize } from './batch-size.ts';
import type { ReplicatedTable } from './replicated-table.ts';
import { moveWithinVersions } from '../version-slots.ts';

/** Asks the owner `from` to send slots to `to`, for the epoch after the active one. */
export interface HandoffStep {
  readonly kind: 'hand-over';
  readonly service: string;
  readonly epoch: number;
  readonly from: Member;
  readonly to: Member;
  readonly as: 'owner' | 'second';
  /** At least one slot, in ascending order. */
  readonly slots: readonly number[];
  /** The batch size. Each batch produces its own table. */
  readonly atATime: number;
  /** The reason to record for the resulting table; see `TableChange`. */
  readonly reason: string;
}

export type HandoffChange = PublishChange | HandoffStep;

/**
 * The input for which each table last needed no change. Planning visits every slot several times, and nearly every
 * reconciliation repeats the previous input.
 */
const settledFor = new WeakMap<ReplicatedTable, string>();

/** Returns the next change, or undefined if the table is settled or nothing can be done now. */
export function nextChange(situation: HandoffState): HandoffChange | undefined {
  const { active } = situation;
  const input = decisiveInput(situation);
  if (active === undefined || input === undefined) return plannedChange(situation);
  if (settledFor.get(active) === input) return undefined;
  const change = plannedChange(situation);
  if (change === undefined) settledFor.set(active, input);
  return change;
}

/**
 * Serializes everything besides the table that decides whether there is a change. Returns undefined if that includes
 * sets of slots: the postponed ones, or those that the successors of an unresponsive instance lack.
 */
function decisiveInput(situation: HandoffState): string | undefined {
  const { isBusy, isFrozen, after, postponed } = situation;
  const all = [...situation.participants.values()];
  if (postponed.size > 0 || all.some(({ state }) => state === 'silent')) return undefined;
  const members = all.map(({ member, state, node, zone, formatVersion, epoch }) => [
    member.id,
    member.incarnation,
    state,
    node,
    zone,
    formatVersion,
    epoch === 0,
  ]);
  return JSON.stringify([isBusy, isFrozen, after, members, situation.boundary]);
}

function plannedChange(situation: HandoffState): HandoffChange | undefined {
  const view = viewOf(situation);
  const lost = replaceLost(view);
  if (lost !== undefined || situation.isBusy) return lost;
  const first = cancelUnfinished(view) ?? moveOwners(view, 'leaving');
  return first ?? rebalance(view);
}

function rebalance(view: HandoffView): HandoffChange | undefined {
  const isUrgent =
    view.draft.seconds.includes(NOBODY) || view.participants.some((_, place) => isLeaving(view, place));
  const due = (isUrgent ? moveReplicas(view, 'leaving') : undefined) ?? moveOwners(view, 'anybody');
  return due ?? (awaitsFormats(view) ? undefined : moveReplicas(view, 'anybody'));
}

/** Where a canary's replicas may go depends on the instances' session formats, which a new controller has yet to poll. */
function awaitsFormats({ situation, able, participants }: HandoffView): boolean {
  return situation.boundary !== undefined && able.some((place) => participants[place]?.epoch === 0);
}

/** Slots move off draining instances first, because their time is limited. */
type From = 'leaving' | 'anybody';

/**
 * Cancels an unfinished handoff with a table in which nothing moves. That uses up the epoch for which slots were
 * frozen.
 */
function cancelUnfinished({ situation, draft }: HandoffView): PublishChange | undefined {
  const { active, isFrozen, service, after } = situation;
  if (active === undefined || !(isFrozen || after > active.epoch)) return undefined;
  const table = tableFromDraft(active, draft, { service, after });
  return { kind: 'publish', table, reason: 'a hand-over was left half done' };
}

/** Moves slots from one owner to another. */
function moveOwners(view: HandoffView, from: From): HandoffStep | undefined {
  const { draft, able, participants, situation } = view;
  const { postponed, boundary } = situation;
  if (able.length === 0) return undefined;
  const givers = [...participants.keys()].filter(
    (place) => isResponding(view, place) && (from === 'anybody' || isLeaving(view, place)),
  );
  if (givers.length === 0) return undefined;
  const { canary = [], stable = [] } = Object.groupBy(able, (place) =>
    participants[place]?.isNewVersion ? 'canary' : 'stable',
  );
  // If no old instance can take the sessions, they move to the new version instead of being lost.
  const move =
    boundary === undefined || stable.length === 0
      ? chooseMove(draft, evenShares(draft, able), { givers, postponed })
      : moveWithinVersions(draft, { boundary, canary, stable }, { givers, postponed });
  if (move === undefined) return undefined;
  const reason = isLeaving(view, move.from) ? '{from} leaves' : '{to} gets its share';
  return requestOf(view, { ...move, as: 'owner', reason });
}

function isLeaving({ participants }: HandoffView, place: number): boolean {
  return participants[place]?.state === 'leaving';
}

/** Moves session replicas from one backup owner to another. */
function moveReplicas(view: HandoffView, whose: From): HandoffChange | undefined {
  const { draft, situation } = view;
  const best = bestBackupOwners(draft, view.able, placementsOf(view));
  const { active, service } = situation;
  const { owners, seconds } = draft;
  const moves = new Map<number, number[]>();
  const dropped: number[] = [];
  for (const slot of slotsToReplicate(view, best, whose)) {
    const owner = owners[slot] ?? NOBODY;
    const to = best[slot] ?? NOBODY;
    if (to === NOBODY) dropped.push(slot);
    else gather(moves, owner * (NOBODY + 1) + to, slot);
  }
  const [first] = moves;
  if (first !== undefined) {
    const [pair, slots] = first;
    const from = Math.floor(pair / (NOBODY + 1));
    const to = pair % (NOBODY + 1);
    return requestOf(view, { from, to, as: 'second', slots, reason: 'copies are spread' });
  }
  if (dropped.length === 0) return undefined;
  for (const slot of dropped) seconds[slot] = NOBODY;
  return {
    kind: 'publish',
    table: tableFromDraft(active, draft, { service }),
    reason: 'nobody is left to have a copy',
  };
}

/**
 * Returns the slots whose replica is not on the best backup owner. A missing replica is as urgent as one on a draining
 * instance.
 */
function slotsToReplicate(view: HandoffView, best: Uint16Array, whose: From): number[] {
  const { owners, seconds } = view.draft;
  const isDue = (second: number): boolean =>
    whose === 'anybody' || second === NOBODY || isLeaving(view, second);
  return differingSlots(best, seconds).filter(
    (slot) => isDue(seconds[slot] ?? NOBODY) && isResponding(view, owners[slot] ?? NOBODY),
  );
}

function differingSlots(a: Uint16Array, b: Uint16Array): number[] {
  const found: number[] = [];
  for (let slot = 0; slot < a.length; slot += 1) if (a[slot] !== b[slot]) found.push(slot);
  return found;
}

function gather(moves: Map<number, number[]>, pair: number, slot: number): void {
  const slots = moves.get(pair);
  if (slots === undefined) moves.set(pair, [slot]);
  else slots.push(slot);
}

function requestOf(
  { draft, participants, situation }: HandoffView,
  move: Pick<HandoffStep, 'as' | 'slots' | 'reason'> & { readonly from: number; readonly to: number },
): HandoffStep | undefined {
  const from = draft.members[move.from];
  const to = draft.members[move.to];
  const { service, active, stepSizes } = situation;
  if (from === undefined || to === undefined || active === undefined) return undefined;
  assert(move.from !== move.to, 'a handoff is between two members');
  assert(move.slots.length > 0, 'a handoff moves a slot');
  assert(
    move.slots.every((slot) => draft.owners[slot] === move.from),
    'only its owner hands a slot off',
  );
  const owned = countsOf(draft.owners, draft.members.length)[move.from] ?? 0;
  const atATime = batchSize({ owned, sessions: participants[move.from]?.sessions }, stepSizes);
  return { kind: 'hand-over', service, epoch: active.epoch + 1, ...move, from, to, atATime };
}
