/**
 * Removes lost members from an owner table. The backup owner is promoted if the owner has exited, or if the owner is
 * unresponsive and the backup owner has all the sessions.
 */
import { listed } from '@holdfast/base/text';
import type { Member } from '@holdfast/sessions/protocol';
import { NOBODY } from '../owner-table.ts';
import type { ReplicatedTable } from './replicated-table.ts';
import { tableFromDraft, ownersAt, type TableDraft } from './table-draft.ts';
import { bestBackupOwners } from './backup-owners.ts';
import { fill } from './shares.ts';
import { isResponding, placementsOf, type Participant, type HandoffView } from './handoff-state.ts';

export interface PublishChange {
  readonly kind: 'publish';
  readonly table: ReplicatedTable;
  readonly reason: string;
  /** Set when both the owner and the backup owner of some slots have died. */
  readonly losesSessions?: true;
}

/**
 * Returns the first table, or a table without the lost members, in which backup owners are promoted and new ones are
 * chosen.
 */
export function replaceLost(view: HandoffView): PublishChange | undefined {
  const { draft, able, participants, situation } = view;
  const { active, service, after } = situation;
  const empty = dropLost(view);
  if (empty === undefined) return undefined;
  if (empty.length > 0) fill(draft.owners, able, empty);
  // A sole survivor has no possible backup owner, so the search is skipped while users wait.
  if (able.length > 1) addBackupOwners(draft, bestBackupOwners(draft, able, placementsOf(view)));
  const gone = draft.members.filter((_, place) => participants[place] === undefined);
  const withoutCopy = active === undefined ? 0 : empty.filter((slot) => active.slots[slot] !== NOBODY).length;
  return {
    kind: 'publish',
    table: tableFromDraft(active, draft, {
      service,
      gone: gone.map(({ incarnation }) => incarnation),
      after,
    }),
    reason: lostReason(view, gone, withoutCopy),
    ...(withoutCopy > 0 ? { losesSessions: true } : {}),
  };
}

function addBackupOwners({ owners, seconds }: TableDraft, best: Uint16Array): void {
  const nobody = NOBODY;
  for (let slot = 0; slot < seconds.length; slot += 1)
    if (seconds[slot] === nobody && owners[slot] !== nobody) seconds[slot] = best[slot] ?? nobody;
}

/**
 * Removes the lost members from the draft. Returns the slots that are left without an owner, or undefined if no member
 * is lost.
 */
function dropLost(view: HandoffView): number[] | undefined {
  const { owners, seconds } = view.draft;
  if (view.participants.every((_, place) => isResponding(view, place)) && !owners.includes(NOBODY))
    return undefined;
  const [heard, living] = livenessFlags(view);
  const empty: number[] = [];
  let isLost = false;
  for (const slot of suspectSlots(view.draft, heard, living)) {
    const replaced = replacement(view, slot);
    if (replaced === 'nobody') continue;
    isLost = true;
    owners[slot] = replaced;
    seconds[slot] = NOBODY;
    if (replaced === NOBODY) empty.push(slot);
  }
  return isLost ? empty : undefined;
}

/** Returns the slots that may have lost a member. */
function suspectSlots({ owners, seconds }: TableDraft, responding: Uint8Array, living: Uint8Array): number[] {
  const found: number[] = [];
  for (let slot = 0; slot < owners.length; slot += 1)
    if (responding[owners[slot] ?? 0] !== 1 || living[seconds[slot] ?? 0] !== 1) found.push(slot);
  return found;
}

/**
 * Returns two flags for each member index: whether it responds, and whether it may be alive. `NOBODY` counts as alive.
 */
function livenessFlags(view: HandoffView): [heard: Uint8Array, living: Uint8Array] {
  const responding = new Uint8Array(NOBODY + 1);
  const living = new Uint8Array(NOBODY + 1);
  view.participants.forEach((participant, place) => {
    responding[place] = Number(isResponding(view, place));
    living[place] = Number(participant !== undefined);
  });
  living[NOBODY] = 1;
  return [responding, living];
}

/**
 * Returns the new owner of a slot that has lost a member, or `NOBODY` if any instance with room should get it. The
 * string `nobody` means that no member is lost.
 */
function replacement(view: HandoffView, slot: number): number | 'nobody' {
  const { draft, participants, able } = view;
  const { owner, second } = ownersAt(draft, slot);
  if (isResponding(view, owner)) return second === NOBODY || participants[second] ? 'nobody' : owner;
  if (isResponding(view, second)) return isLeftToOwner(view, slot) ? 'nobody' : second;
  const mayLive = participants[owner] !== undefined || participants[second] !== undefined;
  return mayLive || able.length === 0 ? 'nobody' : NOBODY;
}

/** An unresponsive owner may be alive, and may hold the only complete copy of the slot's sessions. */
function isLeftToOwner({ draft, participants, situation }: HandoffView, slot: number): boolean {
  const { owner, second } = ownersAt(draft, slot);
  const since = situation.active?.secondSince[slot] ?? 0;
  return participants[owner] !== undefined && !hasEverything(participants[second], slot, since);
}

/**
 * This relies on the instance's own report. If its table is older than the one that assigned it the slot, it lacks the
 * sessions.
 */
function hasEverything(participant: Participant | undefined, slot: number, since: number): boolean {
  return participant !== undefined && participant.epoch >= since && !participant.lacking.has(slot);
}

function lostReason(
  { draft, participants, situation }: HandoffView,
  gone: readonly Member[],
  lost: number,
): string {
  if ((situation.active?.members.length ?? 0) === 0) return 'the first owners';
  const silent = draft.members.filter((_, place) => participants[place]?.state === 'silent');
  const words =
    gone.length === 0
      ? `no answer from ${namesOf(silent)}`
      : `${namesOf(gone)} ${gone.length === 1 ? 'has' : 'have'} ended`;
  return lost === 0 ? words : `${words}; the sessions of ${lost} slots are lost`;
}

function namesOf(members: readonly Member[]): string {
  return listed(members.map(({ id }) => id));
}
