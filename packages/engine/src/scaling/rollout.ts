/**
 * Plans the rolling update and scaling of one service, towards the desired count and revision. It is level-based: it
 * looks only at the current state, so it can start at any moment. Pure.
 *
 * Invariants: an instance is only drained while enough others are ready, and an instance of a new revision must be
 * ready before an old one goes. With a `replacement` strategy, a different invariant holds instead of the
 * second: old and new instances never use the same data at once.
 */
import { restartsIn } from '@holdfast/base';

/** The fields of an instance that a rollout depends on. `InstanceObservation` in platform/observation.ts documents them. */
export interface RolloutInstance {
  readonly id: string;
  readonly ordinal: number;
  readonly template: string;
  readonly state: 'starting' | 'ready' | 'unready' | 'leaving' | 'stopping' | 'dead';
  readonly since: number;
  readonly startedAt: number;
  /** The ms that do not count against `startWithin`. */
  readonly heldUp?: number;
  readonly leaveBy?: number;
  readonly failures: number;
  readonly hung: boolean;
  readonly signalled: boolean;
  readonly failed: boolean;
  readonly problem?: string;
  readonly users?: number;
  readonly session?: { readonly isSilent: boolean };
}

export interface DesiredRollout {
  readonly service: string;
  readonly count: number;
  readonly template: string;
  /**
   * With `recreate`, all old instances exit before a new one starts. With `in-place`, each instance exits before its successor
   * starts under the same ordinal. By default, new instances start beside the old ones.
   */
  readonly replacement?: 'recreate' | 'in-place';
  /** Whether new instances must wait for something, so that no serving one may be stopped to make room. */
  readonly isHeld?: boolean;
  /** The ordinals of the service's instances that another plan looks after. */
  readonly reserved?: readonly number[];
  /** The number of instances that may start concurrently while others are serving. */
  readonly startsAtOnce: number;
  /** Whether one instance of a revision must be ready before a second one starts, because each may change the schema. */
  readonly startsOneFirst?: boolean;
  /** How long an instance may take to become ready, in ms. */
  readonly startWithin: number;
  /** How long a draining instance may keep its users, in ms. */
  readonly leaveWithin: number;
  /** How long an instance may take to exit after SIGTERM, in ms. */
  readonly stopWithin: number;
}

/** The router's view of one instance. `drained` means that it gets no new users and has none left. */
export interface Traffic {
  readonly drained: boolean;
  readonly users: number;
}

export type InstanceStep =
  | {
      readonly kind: 'start-instance';
      readonly service: string;
      readonly ordinal: number;
      readonly reason: string;
      /** Starts the last known good version under this revision, instead of the active one. */
      readonly revision?: string;
    }
  | {
      readonly kind: 'retire-instance';
      readonly id: string;
      readonly leaveBy: number;
      readonly reason: string;
    }
  | { readonly kind: 'rejoin-instance'; readonly id: string }
  /** `failure` means that the instance is stopped because it failed, so its next start is delayed by backoff. */
  | {
      readonly kind: 'stop-instance';
      readonly id: string;
      readonly reason: string;
      readonly failure: boolean;
    }
  | { readonly kind: 'kill-instance'; readonly id: string; readonly reason: string }
  | { readonly kind: 'forget-instance'; readonly id: string };

interface RolloutState {
  readonly desired: DesiredRollout;
  readonly now: number;
  readonly traffic: (id: string) => Traffic;
  readonly instances: readonly RolloutInstance[];
}

const CHANGES = { beside: changes, recreate: recreation, 'in-place': changesInPlace };

/** Returns the steps that are due now. An empty list means that the service is either up to date or waiting. */
export function planRollout(
  desired: DesiredRollout,
  instances: readonly RolloutInstance[],
  traffic: (id: string) => Traffic,
  now: number,
): InstanceStep[] {
  const situation = { desired, instances, traffic, now };
  const due = CHANGES[desired.replacement ?? 'beside'](situation);
  return [...shutdowns(situation), ...limitConcurrentStarts(situation, oneFirst(situation, due))];
}

/** Leaves one start, until an instance of the revision has been ready. One that has failed is tried again before any other. */
function oneFirst(
  { desired, instances }: RolloutState,
  steps: readonly InstanceStep[],
): readonly InstanceStep[] {
  const current = instances.filter(({ template }) => template === desired.template);
  if (
    desired.startsOneFirst !== true ||
    current.some(({ state }) => state === 'ready' || state === 'unready')
  )
    return steps;
  const starts = steps.filter((step) => step.kind === 'start-instance');
  const dead = current.filter(({ state }) => state === 'dead');
  const isBusy = current.some(({ state }) => state === 'starting' || state === 'stopping');
  const first = isBusy
    ? undefined
    : starts.find(({ ordinal }) => dead.length === 0 || dead.some((one) => one.ordinal === ordinal));
  return steps.filter((step) => step.kind !== 'start-instance' || step === first);
}

/**
 * A start is assumed to use a whole CPU for at most this many ms. One that takes longer is mostly waiting for something
 * else.
 */
const BUSY_START_MS = 2_000;

/** Limits concurrent starts, because they take CPU from the instances that are serving users. */
function limitConcurrentStarts(
  { desired, instances, now }: RolloutState,
  steps: readonly InstanceStep[],
): InstanceStep[] {
  if (!instances.some(isReady)) return [...steps];
  const starting = instances.filter(
    ({ state, startedAt }) => state === 'starting' && now - startedAt < BUSY_START_MS,
  );
  let room = desired.startsAtOnce - starting.length;
  return steps.filter(({ kind }) => kind !== 'start-instance' || room-- > 0);
}

/** Returns the steps for draining and stopping instances, and for those that hang or never became ready. */
function shutdowns({ desired, instances, traffic, now }: RolloutState): InstanceStep[] {
  return instances.flatMap((instance): InstanceStep[] => {
    const { id } = instance;
    const stop = (reason: string, failure: boolean): InstanceStep[] => [
      { kind: 'stop-instance', id, reason, failure },
    ];
    switch (instance.state) {
      case 'stopping':
        return finishStopping(instance, desired.stopWithin, now);
      case 'leaving':
        if (traffic(id).drained) return stop('its users are gone', false);
        return now >= (instance.leaveBy ?? now)
          ? stop(`drain time is over, ${traffic(id).users} users left`, false)
          : [];
      case 'starting':
        return now - instance.startedAt - (instance.heldUp ?? 0) > desired.startWithin
          ? stop(`not ready within ${desired.startWithin / 1000} s`, true)
          : [];
      case 'ready':
      case 'unready':
        return instance.hung ? stop(hangs(instance), true) : [];
      case 'dead':
        return [];
    }
  });
}

function hangs({ session }: RolloutInstance): string {
  return session?.isSilent === true ? 'it does not answer' : 'its liveness path fails';
}

/**
 * Returns the steps for a stopping instance. It is signalled if the controller died before doing so, and killed if it
 * does not exit in time. Times are in ms.
 */
export function finishStopping(instance: RolloutInstance, within: number, now: number): InstanceStep[] {
  const { id } = instance;
  if (!instance.signalled)
    return [
      { kind: 'stop-instance', id, reason: instance.problem ?? 'it is to end', failure: instance.failed },
    ];
  return now - instance.since > within
    ? [{ kind: 'kill-instance', id, reason: `did not end within ${within / 1000} s` }]
    : [];
}

/** Returns the steps that add, remove or replace instances. */
function changes(situation: RolloutState): InstanceStep[] {
  const { desired, instances } = situation;
  const staying = instances.filter(isStaying);
  const current = staying.filter((i) => i.template === desired.template);
  const outdated = staying.filter((i) => i.template !== desired.template);
  return [
    ...restarts(situation, current),
    ...additions(situation, current, outdated),
    ...removals(situation, current, outdated),
  ];
}

function recreation(situation: RolloutState): InstanceStep[] {
  const { desired, instances } = situation;
  const outdated = instances.filter((i) => i.template !== desired.template);
  if (outdated.length > 0)
    return desired.isHeld === true
      ? []
      : outdated.filter(isStaying).map((i) => removal(situation, i, 'outdated'));
  // An instance that hangs still holds its locks.
  const isOccupied = instances.some(({ state }) => state === 'stopping');
  return changes(situation).filter(({ kind }) => kind !== 'start-instance' || !isOccupied);
}

/** The instances have the ordinals 1 to `count`. A ready one is replaced only while all of them are ready. */
function changesInPlace(situation: RolloutState): InstanceStep[] {
  const { desired, instances } = situation;
  const places = Array.from({ length: desired.count }, (_, index) =>
    instances.find(({ ordinal }) => ordinal === index + 1),
  );
  const isComplete = places.every((i) => i !== undefined && isReady(i));
  const outdated = places
    .filter((i) => i !== undefined)
    .filter((i) => i.template !== desired.template && isStaying(i) && i.state !== 'dead');
  const replaced = isComplete ? outdated.slice(-1) : outdated.filter((i) => !isReady(i));
  const canSpare = (i: RolloutInstance): boolean => !isReady(i) || isComplete;
  const surplus = instances.filter((i) => i.ordinal > desired.count && isStaying(i) && canSpare(i));
  return [
    ...places.flatMap((instance, index) => fillPlace(situation, instance, index + 1)),
    ...surplus.map((i) => removal(situation, i, 'scaled down')),
    ...(desired.isHeld === true ? [] : replaced.map((i) => removal(situation, i, 'outdated'))),
  ];
}

function fillPlace(
  { desired, now }: RolloutState,
  instance: RolloutInstance | undefined,
  ordinal: number,
): InstanceStep[] {
  const start = (reason: string): InstanceStep[] => [
    { kind: 'start-instance', service: desired.service, ordinal, reason },
  ];
  if (instance === undefined) return start('wanted');
  if (instance.state !== 'dead') return [];
  if (instance.template !== desired.template) return [{ kind: 'forget-instance', id: instance.id }];
  return restartsIn(instance, now) === 0 ? start('it died') : [];
}

/** Restarts dead instances of the desired revision under their old id, with backoff. */
function restarts({ desired, now }: RolloutState, current: readonly RolloutInstance[]): InstanceStep[] {
  const keep = byValue(current).slice(0, desired.count);
  return keep
    .filter((i) => i.state === 'dead' && restartsIn(i, now) === 0)
    .map(({ ordinal }) => ({ kind: 'start-instance', service: desired.service, ordinal, reason: 'it died' }));
}

function additions(
  { desired, instances }: RolloutState,
  current: readonly RolloutInstance[],
  outdated: readonly RolloutInstance[],
): InstanceStep[] {
  const alive = outdated.filter((i) => i.state !== 'dead').length;
  const surge = alive === 0 ? 0 : Math.max(1, Math.floor(desired.count / 4));
  const there = current.length + instances.filter((i) => willRestart(i, desired)).length;
  const room = Math.min(desired.count - there, desired.count + surge - there - alive);
  if (room <= 0) return [];
  const returning = instances
    .filter((i) => i.state === 'leaving' && i.template === desired.template && !i.hung)
    .slice(0, room);
  const taken = new Set([...instances.map((i) => i.ordinal), ...(desired.reserved ?? [])]);
  const reason = alive > 0 ? 'replaces an outdated one' : 'wanted';
  return [
    ...returning.map(({ id }): InstanceStep => ({ kind: 'rejoin-instance', id })),
    ...freeOrdinals(taken, room - returning.length).map((ordinal): InstanceStep => ({
      kind: 'start-instance',
      service: desired.service,
      ordinal,
      reason,
    })),
  ];
}

/** An instance that never became ready is restarted under its own id, so that its failures are counted. */
function willRestart({ state, failed, hung, template }: RolloutInstance, desired: DesiredRollout): boolean {
  return state === 'stopping' && failed && !hung && template === desired.template;
}

function removals(
  situation: RolloutState,
  current: readonly RolloutInstance[],
  outdated: readonly RolloutInstance[],
): InstanceStep[] {
  const { desired } = situation;
  const surplus = byValue(current).slice(desired.count);
  const ready =
    [...current, ...outdated].filter((i) => i.state === 'ready').length - surplus.filter(isReady).length;
  let spare = Math.max(0, ready - desired.count);
  const replaced = byValue(outdated)
    .reverse()
    .filter((i) => !isReady(i) || spare-- > 0);
  return [
    ...surplus.map((i) => removal(situation, i, 'scaled down')),
    ...replaced.map((i) => removal(situation, i, 'outdated')),
  ];
}

function removal(
  { desired, now }: RolloutState,
  { id, state }: RolloutInstance,
  reason: string,
): InstanceStep {
  if (state === 'dead') return { kind: 'forget-instance', id };
  // An instance that was never ready has no users to drain.
  if (state === 'starting') return { kind: 'stop-instance', id, reason, failure: false };
  return { kind: 'retire-instance', id, leaveBy: now + desired.leaveWithin, reason };
}

/**
 * Sorts the instances most worth keeping first: by state, then by their number of users if it is known, then by
 * ordinal.
 */
function byValue(instances: readonly RolloutInstance[]): RolloutInstance[] {
  const rank = { ready: 0, unready: 1, starting: 2, leaving: 3, stopping: 3, dead: 4 };
  const users = (one: RolloutInstance): number => one.users ?? 0;
  return instances.toSorted(
    (a, b) => rank[a.state] - rank[b.state] || users(b) - users(a) || a.ordinal - b.ordinal,
  );
}

function isStaying({ state }: RolloutInstance): boolean {
  return state !== 'leaving' && state !== 'stopping';
}

function isReady(instance: RolloutInstance): boolean {
  return instance.state === 'ready';
}

function freeOrdinals(taken: ReadonlySet<number>, count: number): number[] {
  const free: number[] = [];
  for (let ordinal = 1; free.length < count; ordinal++) if (!taken.has(ordinal)) free.push(ordinal);
  return free;
}
