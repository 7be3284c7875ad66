/**
 * Predicts what would happen to one user, and to all others, if instances were added or removed. It builds the next
 * table exactly as the controller would. Pure.
 */
import { UserError } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { SLOTS } from '@holdfast/sessions/protocol';
import { tableAfterHandoff, unownedTable } from './handoff/after-handoff.ts';
import { BATCH_LIMITS } from './handoff/batch-size.ts';
import type { Participant } from './handoff/handoff-state.ts';
import { nextChange } from './handoff/next-change.ts';
import { isReplicated, type ReplicatedTable } from './handoff/replicated-table.ts';
import { movedSlots, ownerOfSlot, slotCounts, type OwnerTable } from './owner-table.ts';
import { kindOf, makeTable } from './tables/make-table.ts';

/** The most instances that one change may add. */
const MOST_ADDED = 1_000;

export interface WhatIf {
  /** The changes as they were given. */
  readonly changes: readonly string[];
  /** The resulting members. */
  readonly members: readonly string[];
  /** The resulting owner of the user's slot, if any. */
  readonly owner: string | undefined;
  /** The number of slots that would change owner, and their fraction of all slots. */
  readonly movedSlots: number;
  readonly movedShare: number;
  /**
   * The number of users whose instance is removed or, with handoff, whose session moves. It is undefined if unknown.
   */
  readonly users: number | undefined;
  /** Sentences that describe the effect on this user and on the others. */
  readonly words: readonly string[];
}

export interface WhatIfRequest {
  /** For example, `+1` adds an instance and `-login-2` removes one. */
  readonly changes: readonly string[];
  readonly slot: number;
  /** The instance that the user's sticky session points to, if any. */
  readonly pin: string | undefined;
  /** The number of users with a session on each instance, if it is known. */
  readonly users: Readonly<Record<string, number>>;
}

/** An upper bound for reaching even shares, since each change exhausts a source or fills a target. */
const MOST_CHANGES = 5_000;

/** @throws UserError for a malformed change, or one that removes an instance that is not in the table */
export function whatIf(table: OwnerTable, question: WhatIfRequest): WhatIf {
  const { changes, slot } = question;
  const members = membersAfter(table, changes);
  const next = tableFor(table, members);
  const owner = ownerOfSlot(next, slot);
  const moved = movedSlots(table, next);
  const users = affectedUsers(table, next, question.users);
  const movedShare = moved / SLOTS;
  return {
    changes,
    members,
    owner,
    movedSlots: moved,
    movedShare,
    users,
    words: [userText(table, members, owner, question), othersText(next, moved, users)],
  };
}

function tableFor(table: OwnerTable, members: readonly string[]): OwnerTable {
  if (isReplicated(table) && members.length === 0) return unownedTable(table);
  if (isReplicated(table)) return expectedTable(table, members);
  const weights = new Map(table.owners.map((id, index) => [id, table.weights?.[index] ?? 1]));
  const weighted = members.map((id) => ({ id, weight: weights.get(id) ?? 1 }));
  return makeTable(kindOf(table), table, table.service, weighted);
}

function membersAfter(table: OwnerTable, changes: readonly string[]): string[] {
  let members = [...table.owners];
  for (const change of changes) {
    const added = /^\+(\d{1,4})$/.exec(change)?.[1];
    if (added !== undefined) members = withNew(table, members, Number(added));
    else if (change.startsWith('-')) members = without(members, change.slice(1));
    else throw new UserError(`${change}: use +1 to add an instance, or -INSTANCE to remove one`);
  }
  return members;
}

/**
 * Names new instances as a machine would. The names of removed instances are not reused, because those are still
 * running when the new ones start. On Kubernetes the names are placeholders.
 */
function withNew({ service, owners }: OwnerTable, members: readonly string[], count: number): string[] {
  if (count < 1 || count > MOST_ADDED)
    throw new UserError(`+${count}: from 1 to ${MOST_ADDED} instances can be added`);
  const taken = new Set([...owners, ...members]);
  const names: string[] = [];
  for (let n = 1; names.length < count; n += 1)
    if (!taken.has(`${service}-${n}`)) names.push(`${service}-${n}`);
  return [...members, ...names];
}

function without(members: readonly string[], id: string): string[] {
  if (!members.includes(id))
    throw new UserError(`-${id}: there is no such owner; the owners are ${members.join(', ') || 'nobody'}`);
  return members.filter((member) => member !== id);
}

/**
 * With sticky sessions, users are affected when their instance is removed. With handoff, they are affected when their
 * slot moves.
 */
function affectedUsers(
  table: OwnerTable,
  next: OwnerTable,
  users: Readonly<Record<string, number>>,
): number | undefined {
  if (!table.owners.every((id) => users[id] !== undefined)) return undefined;
  const gone = table.owners.filter((id) => !next.owners.includes(id));
  if (!isReplicated(table)) return gone.reduce((sum, id) => sum + (users[id] ?? 0), 0);
  const counts = slotCounts(table);
  const left = table.owners.map(
    (_, index) => lostSlots(table, next, index) / Math.max(1, counts[index] ?? 0),
  );
  return Math.round(table.owners.reduce((sum, id, index) => sum + (users[id] ?? 0) * (left[index] ?? 0), 0));
}

function lostSlots(table: OwnerTable, next: OwnerTable, owner: number): number {
  const same = next.owners.indexOf(table.owners[owner] ?? '');
  return table.slots.reduce(
    (sum, is, slot) => sum + (is === owner && (same === -1 || next.slots[slot] !== same) ? 1 : 0),
    0,
  );
}

function userText(
  table: OwnerTable,
  members: readonly string[],
  owner: string | undefined,
  { slot, pin }: WhatIfRequest,
): string {
  if (members.length === 0) {
    const hasSession = isReplicated(table) || pin !== undefined;
    return `no instance is left: the user gets 503 until an instance is ready${hasSession ? ', and the session is lost' : ''}`;
  }
  const before = ownerOfSlot(table, slot);
  const to = owner ?? 'nobody';
  if (isReplicated(table))
    return owner === before ? `the user stays at ${to}` : `the user's session is handed off to ${to}`;
  const then = owner === before ? `the slot stays with ${to}` : `the slot moves to ${to}`;
  if (pin === undefined) return `${then}; the user has no session that would keep them elsewhere`;
  return members.includes(pin)
    ? `the user stays at ${pin} while the session is in use; ${then}`
    : `the user stays at ${pin} until the session is idle or the drain time of ${pin} is over; ${then}`;
}

function othersText(next: OwnerTable, moved: number, users: number | undefined): string {
  const share = `${moved} of ${SLOTS} slots`;
  if (next.owners.length === 0)
    return `${share} then have no owner${users === undefined ? '' : `; about ${counted(users, 'session')} would be lost`}`;
  const slots = `${share} move (${((100 * moved) / SLOTS).toFixed(1)} %)`;
  if (users === undefined) return slots;
  if (isReplicated(next)) return `${slots}, with about ${counted(users, 'session')}`;
  if (users === 0) return `${slots}; all users with a session stay`;
  const leaving = `${counted(users, 'user')} ${users === 1 ? 'has' : 'have'} a session at a removed instance`;
  return `${slots}; ${leaving}, all other users with a session stay`;
}

/**
 * Returns the table of a service with handoff once the owners have settled. Session replicas may still move after that.
 * @param ids the desired members; any others in the table are drained
 */
function expectedTable(active: ReplicatedTable, ids: readonly string[]): ReplicatedTable {
  const included = new Set(ids);
  const named = new Set(active.owners);
  const unknown = ids.filter((id) => !named.has(id));
  const members = [
    ...active.members,
    ...unknown.map((id) => ({ id, incarnation: id, url: 'http://none', http: 'http://none' })),
  ];
  const participants = new Map(
    members.map((member): [string, Participant] => [
      member.incarnation,
      {
        member,
        state: included.has(member.id) ? 'member' : 'leaving',
        epoch: active.epoch,
        lacking: new Set(),
      },
    ]),
  );
  let table = active;
  for (let changes = 0; changes < MOST_CHANGES; changes += 1) {
    const change = nextChange({
      service: table.service,
      active: table,
      participants,
      isBusy: false,
      isFrozen: false,
      postponed: new Set(),
      stepSizes: BATCH_LIMITS.cluster,
      after: table.epoch,
    });
    if (change?.kind !== 'hand-over' || change.as === 'second') return table;
    table = tableAfterHandoff(table, change, change.slots);
  }
  return table;
}
