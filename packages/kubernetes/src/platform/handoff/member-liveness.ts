/**
 * Decides whether the members of an owner table are alive, for a service with handoff. Pure.
 *
 * Invariant: a member is never declared ended on suspicion, because its successor does not wait for a member that has
 * ended. A pod that is deleted or on an unreachable node may keep running for a while.
 */
import type { Member } from '@holdfast/sessions/protocol';
import { SERVICE_LABEL } from '../objects/names.ts';
import type { ContainerStatus, Pod } from '../observe/kinds.ts';

/** Where and when a run id last responded. */
export interface RunSighting {
  readonly uid: string;
  /** The container's restart count at that time. The count from the API server may lag behind. */
  readonly restarts: number;
  /** The time in ms on a monotonic clock. */
  readonly heardAt: number;
}

export interface LivenessInput {
  readonly members: readonly Member[];
  /** The application's pods. */
  readonly pods: readonly Pod[];
  /** The names of the pods that do not count as dead. */
  readonly present: ReadonlySet<string>;
  /** The last sighting of each run id. */
  readonly lives: ReadonlyMap<string, RunSighting>;
  /** The run id that last responded from each pod, by pod UID. */
  readonly latest: ReadonlyMap<string, string>;
  readonly now: number;
}

/**
 * The liveness of a member:
 * - `there`: its pod exists, whether or not it responds
 * - `ended`: its process was seen to exit
 * - `missing`: it has disappeared without being seen to exit
 */
export type MemberLiveness = 'there' | 'ended' | 'missing';

/** A member that responded within this many ms is alive, whatever the API server says about its container. */
const RECENT_RESPONSE_MS = 1_000;

/** Returns the liveness of every member, by run id. */
export function livenessOfMembers(input: LivenessInput): Map<string, MemberLiveness> {
  return new Map(input.members.map((member) => [member.incarnation, livenessOf(member, input)]));
}

function livenessOf(
  { id, incarnation }: Member,
  { pods, present, lives, latest, now }: LivenessInput,
): MemberLiveness {
  const sighting = lives.get(incarnation);
  const pod = pods.find(({ metadata }) =>
    sighting === undefined ? metadata.name === id : metadata.uid === sighting.uid,
  );
  if (pod === undefined) return 'missing';
  const heard = latest.get(pod.metadata.uid ?? '');
  if (heard !== undefined && heard !== incarnation) return 'ended';
  if (hasEnded(serviceContainer(pod), sighting, now)) return 'ended';
  return present.has(pod.metadata.name) ? 'there' : 'missing';
}

/** For a member that has never responded, the restart count proves nothing; only a terminated container does. */
function hasEnded(
  container: ContainerStatus | undefined,
  sighting: RunSighting | undefined,
  now: number,
): boolean {
  if (container === undefined || now - (sighting?.heardAt ?? -Infinity) < RECENT_RESPONSE_MS) return false;
  return (
    container.restartCount > (sighting?.restarts ?? Infinity) || container.state?.terminated !== undefined
  );
}

/** Returns the status of the service's own container. */
export function serviceContainer({ metadata, status }: Pod): ContainerStatus | undefined {
  const service = metadata.labels?.[SERVICE_LABEL];
  return status?.containerStatuses?.find((container) => container.name === service);
}
