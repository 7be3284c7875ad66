/**
 * Removes lost members from an owner table. The backup owner is promoted if the owner has exited, or if the owner is
 * unresponsive and the backup owner has all the sessions.
 */
import { listed } from '../../base/format.ts';
import type { Member } from '../../protocol/told-table.ts';
import { NOBODY } from '../owner-table.ts';
import type { CopiedTable } from './copied-table.ts';
import { followingTable, placesAt, type Draft } from './following-table.ts';
import { bestSeconds } from './second-owners.ts';
import { fill } from './shares.ts';
import { isHeard, whereaboutsOf, type Participant, type View } from './situation.ts';

export interface Publish {
  readonly kind: 'publish';
  readonly table: CopiedTable;
  readonly reason: string;
  /** Set when both the owner and the backup owner of some slots have died. */
  readonly losesSessions?: true;
}

/**
 * Returns the first table, or a table without the lost members, in which backup owners are promoted and new ones are
 * chosen.
 */
export function replaceLost(view: View): Publish | undefined {
  const { draft, able, participants, situation } = view;
  const { inForce, service, after } = situation;
  const empty = dropLost(view);
  if (empty === undefined) return undefined;
  if (empty.length > 0) fill(draft.owners, able, empty);
  // A sole survivor has no possible backup owner, so the search is skipped while users wait.
  if (able.length > 1) addSeconds(draft, bestSeconds(draft, able, whereaboutsOf(view)));
  const gone = draft.members.filter((_, place) => participants[place] === undefined);
  const withoutCopy =
    inForce === undefined ? 0 : empty.filter((slot) => inForce.slots[slot] !== NOBODY).length;
  return {
    kind: 'publish',
    table: followingTable(inForce, draft, {
      service,
      gone: gone.map(({ incarnation }) => incarnation),
      after,
    }),
    reason: lostReason(view, gone, withoutCopy),
    ...(withoutCopy > 0 ? { losesSessions: true } : {}),
  };
}

function addSeconds({ owners, seconds }: Draft, best: Uint16Array): void {
  const nobody = NOBODY;
  for (let slot = 0; slot < seconds.length; slot += 1)
    if (seconds[slot] === nobody && owners[slot] !== nobody) seconds[slot] = best[slot] ?? nobody;
}

/**
 * Removes the lost members from the draft. Returns the slots that are left without an owner, or undefined if no member
 * is lost.
 */
function dropLost(view: View): number[] | undefined {
  const { owners, seconds } = view.draft;
  const [heard, living] = standings(view);
  const empty: number[] = [];
  let isLost = false;
  for (const slot of slotsToJudge(view.draft, heard, living)) {
    const replaced = replacement(view, slot);
    if (replaced === 'nobody') continue;
    isLost = true;
    owners[slot] = replaced;
    seconds[slot] = NOBODY;
    if (replaced === NOBODY) empty.push(slot);
  }
  return isLost ? empty : undefined;
}

/** Returns the slots that may have lost a member. This loop runs at every reconciliation and usually finds none. */
function slotsToJudge({ owners, seconds }: Draft, heard: Uint8Array, living: Uint8Array): number[] {
  const found: number[] = [];
  for (let slot = 0; slot < owners.length; slot += 1)
    if (heard[owners[slot] ?? 0] !== 1 || living[seconds[slot] ?? 0] !== 1) found.push(slot);
  return found;
}

/**
 * Returns two flags for each member index: whether it responds, and whether it may be alive. `NOBODY` counts as alive.
 */
function standings(view: View): [heard: Uint8Array, living: Uint8Array] {
  const heard = new Uint8Array(NOBODY + 1);
  const living = new Uint8Array(NOBODY + 1);
  view.participants.forEach((participant, place) => {
    heard[place] = Number(isHeard(view, place));
    living[place] = Number(participant !== undefined);
  });
  living[NOBODY] = 1;
  return [heard, living];
}

/**
 * Returns the new owner of a slot that has lost a member, or `NOBODY` if any instance with room should get it. The
 * string `nobody` means that no member is lost.
 */
function replacement(view: View, slot: number): number | 'nobody' {
  const { draft, participants, able } = view;
  const { owner, second } = placesAt(draft, slot);
  if (isHeard(view, owner)) return second === NOBODY || participants[second] ? 'nobody' : owner;
  if (isHeard(view, second)) return isLeftToOwner(view, slot) ? 'nobody' : second;
  const mayLive = participants[owner] !== undefined || participants[second] !== undefined;
  return mayLive || able.length === 0 ? 'nobody' : NOBODY;
}

/** An unresponsive owner may be alive, and may hold the only complete copy of the slot's sessions. */
function isLeftToOwner({ draft, participants, situation }: View, slot: number): boolean {
  const { owner, second } = placesAt(draft, slot);
  const since = situation.inForce?.secondSince[slot] ?? 0;
  return participants[owner] !== undefined && !hasEverything(participants[second], slot, since);
}

/**
 * This relies on the instance's own report. If its table is older than the one that assigned it the slot, it lacks the
 * sessions.
 */
function hasEverything(participant: Participant | undefined, slot: number, since: number): boolean {
  return participant !== undefined && participant.epoch >= since && !participant.lacking.has(slot);
}

function lostReason({ draft, participants, situation }: View, gone: readonly Member[], lost: number): string {
  if ((situation.inForce?.members.length ?? 0) === 0) return 'the first owners';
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
