/**
 * The phases in which a member changes its topology or follows a restore, and their transitions. In both cases the primary stops
 * accepting writes and records in the lease that all members restart from its data. See the diagram in docs/architecture.md. Pure.
 */
import type { SeveralServers } from '@holdfast/mariadb/options';
import { isOfGeneration, topologyOf, type DatabaseLease, type Generation } from '../cluster/lease.ts';
import type { MemberState } from '../cluster/member.ts';

/** The interval between checks for a topology change or a restore, and that of a member that can lead neither, in ms. */
export const CHANGE_POLL = 200;
const FOLLOWER_POLL = 2_000;

export type MemberPhase = { readonly generation: Generation } & (
  | { readonly kind: 'running'; readonly pause?: number }
  | { readonly kind: 'committing'; readonly change: Pick<Generation, 'topology'> | Generation }
  | { readonly kind: 'checking' | 'abandoning' | 'stopping' | 'swapping' | 'starting' | 'exiting' }
);

/** What the work of a phase has found out. */
export interface PhaseResult {
  /** The number of a restore whose data waits beside this member's. */
  readonly pendingRestore?: number | undefined;
  /** A clone that repairs this member's data waits to be installed. */
  readonly hasRepair?: boolean;
  /** The other members and the tables are ready for the desired topology. */
  readonly isReady?: boolean;
}

export interface PhaseFacts extends PhaseResult {
  readonly self: string;
  readonly desired: SeveralServers;
  /** The last known lease, of whatever generation. */
  readonly lease: DatabaseLease | undefined;
  readonly acceptsWrites: boolean;
  readonly isArchived: boolean;
  readonly isRepairing: boolean;
  readonly isExiting: boolean;
}

/** Returns the phase that follows when the work of `phase` is done. */
export function nextPhase({ kind, generation }: MemberPhase, facts: PhaseFacts): MemberPhase {
  switch (kind) {
    case 'running':
    case 'abandoning':
    case 'checking':
      return facts.isExiting ? { kind: 'exiting', generation } : whileRunning(kind, generation, facts);
    case 'committing':
      return { kind: 'stopping', generation };
    case 'stopping':
      return afterStop(generation, facts);
    case 'swapping':
      return { kind: 'starting', generation };
    case 'starting':
      return { kind: 'running', generation };
    case 'exiting':
      return { kind, generation };
  }
}

function whileRunning(kind: MemberPhase['kind'], generation: Generation, facts: PhaseFacts): MemberPhase {
  const { lease, desired, pendingRestore: restore } = facts;
  if (facts.isReady === true) return { kind: 'committing', generation, change: { topology: desired } };
  if (facts.hasRepair === true || isSuperseded(generation, lease)) return { kind: 'stopping', generation };
  if (restore !== undefined && lease !== undefined)
    return facts.acceptsWrites
      ? { kind: 'committing', generation, change: { ...generation, restore } }
      : { kind: 'abandoning', generation };
  if (kind !== 'checking' && mayChangeTopology(generation, facts)) return { kind: 'checking', generation };
  return { kind: 'running', generation, pause: pauseFor(generation, facts) };
}

/** Only the lease says whether a commit has worked, so the primary follows it like any other member. */
function afterStop(before: Generation, { lease, pendingRestore }: PhaseFacts): MemberPhase {
  const generation = {
    topology: (lease && topologyOf(lease)) ?? before.topology,
    restore: lease?.restore ?? 0,
  };
  return { kind: pendingRestore === generation.restore ? 'swapping' : 'starting', generation };
}

export function isSuperseded(generation: Generation, lease: DatabaseLease | undefined): boolean {
  return lease !== undefined && !isOfGeneration(lease, generation);
}

function mayChangeTopology({ topology }: Generation, { desired, acceptsWrites, lease }: PhaseFacts): boolean {
  return desired !== topology && acceptsWrites && lease?.state === 'active' && lease.standby !== null;
}

function pauseFor({ topology }: Generation, facts: PhaseFacts): number {
  const mayLead = (facts.isArchived || facts.desired !== topology) && facts.lease?.primary === facts.self;
  return mayLead || facts.isRepairing ? CHANGE_POLL : FOLLOWER_POLL;
}

/**
 * Returns whether all other members are configured for this topology too. An undefined state is a member that did not respond.
 * Galera members must also be synced, because a server that becomes read-only while another one joins can hang forever. A
 * former primary that has yet to learn of its successor would stay behind in the cluster, and acknowledge writes that are then lost.
 * A member that has just started reports the desired topology until it has read the lease, and is about to join.
 */
export function allDesire(topology: SeveralServers, others: readonly (MemberState | undefined)[]): boolean {
  return others.every(
    (state) =>
      state?.wanted === topology &&
      state.topology !== topology &&
      state.role !== 'primary' &&
      state.galera?.isSynced !== false,
  );
}

/**
 * A restore must not wait for joining Galera members, which may never finish, so its primary stays writable until it stops.
 * The restore undoes those writes anyway, like those to other members with `writers: all`.
 */
export function becomesReadOnly({ topology, restore }: Partial<Generation>): boolean {
  return restore === undefined || topology !== 'galera';
}

/** Returns whether the other members have a primary and a replica that stay, so that a standby can pass its role on. */
export function hasSuccessor(others: readonly (MemberState | undefined)[]): boolean {
  return others.some((state) => state?.role === 'primary' && isUsable(state)) && hasReplica(others);
}

/** Returns whether one of the other members is a replica that stays. */
export function hasReplica(others: readonly (MemberState | undefined)[]): boolean {
  return others.some((state) => state?.role === 'replica' && isUsable(state));
}

/** A replica also stops applying while it reconnects during the handover, so that only counts together with a problem. */
function isUsable(state: MemberState | undefined): boolean {
  const cannotApply = state?.applies === false && state.problem !== undefined;
  return !cannotApply && state?.data?.damage === undefined && state?.isStopping !== true;
}
