/** The input of the handoff planner: a service's table and the state of its instances. */
import type { Member } from '@holdfast/sessions/protocol';
import type { ReplicatedTable } from './replicated-table.ts';
import type { BatchLimits } from './batch-size.ts';
import { draftOf, type TableDraft } from './table-draft.ts';

/** Where an instance runs. The fields are absent if they make no difference. */
export interface InstancePlacement {
  /** A slot's owner and backup owner are placed on different nodes if possible. */
  readonly node?: string;
  /** They are also placed in different zones if possible. */
  readonly zone?: string;
  /** A new version that is still on trial holds replicas only if no other instance can. */
  readonly isNewVersion?: true;
  /** The newest session format that it can read. */
  readonly formatVersion?: number;
}

/** An instance that is not known to have exited. */
export interface Participant extends InstancePlacement {
  readonly member: Member;
  /**
   * Its role in planning:
   * - `member`: it may own slots
   * - `leaving`: it is draining, and serves its slots until they are handed off
   * - `silent`: it is unresponsive, and may or may not be alive
   */
  readonly state: 'member' | 'leaving' | 'silent';
  /** The epoch of its table, or 0 if it has none. */
  readonly epoch: number;
  /** The slots that are assigned to it but whose sessions it does not have in full. */
  readonly lacking: ReadonlySet<number>;
  /** The number of sessions in the slots that it owns, once it has reported that. */
  readonly sessions?: number;
}

export interface HandoffState {
  readonly service: string;
  readonly active: ReplicatedTable | undefined;
  /** The instances by run id. A member of the table that is missing here has exited. */
  readonly participants: ReadonlyMap<string, Participant>;
  /** Whether a handoff is in progress. */
  readonly isBusy: boolean;
  /** Whether some slot is frozen for an epoch that was never published. */
  readonly isFrozen: boolean;
  /** Slots that were recently too busy to move. */
  readonly postponed: ReadonlySet<number>;
  /** The limits of the batch size. */
  readonly stepSizes: BatchLimits;
  /** The highest epoch that any instance knows. */
  readonly after: number;
  /** During a canary's step, the slots below this one belong to the new version. */
  readonly boundary?: number | undefined;
}

/** The planner's input, indexed like a draft of the active table. */
export interface HandoffView {
  readonly situation: HandoffState;
  readonly draft: TableDraft;
  /** The instances by member index. Undefined means that the member has exited. */
  readonly participants: readonly (Participant | undefined)[];
  /** The indexes of the members that may own slots, in id order. */
  readonly able: readonly number[];
}

export function viewOf(situation: HandoffState): HandoffView {
  const { active, participants: all } = situation;
  const draft = draftOf(
    active,
    [...all.values()].map(({ member }) => member),
  );
  const participants = draft.members.map(({ incarnation }) => all.get(incarnation));
  const able = draft.members
    .map(({ id }, place) => ({ id, place }))
    .filter(({ place }) => participants[place]?.state === 'member')
    .toSorted((a, b) => (a.id < b.id ? -1 : 1))
    .map(({ place }) => place);
  return { situation, draft, participants, able };
}

export function placementsOf({ participants }: HandoffView): InstancePlacement[] {
  return participants.map((participant) => participant ?? {});
}

export function isResponding({ participants }: HandoffView, place: number): boolean {
  const state = participants[place]?.state;
  return state === 'member' || state === 'leaving';
}
