/**
 * Plans the owner table of a service with session handoff. The table is sent to every instance and changes one step at
 * a time. An instance keeps its slots until another one has their sessions, and a dead instance is replaced at once.
 */
import { defined } from '@holdfast/base';
import {
  BATCH_LIMITS,
  isReplicated,
  nextChange,
  type BatchLimits,
  type HandoffState,
  type Participant,
  type ReplicatedTable,
} from '@holdfast/router/handoff';
import { movedSlots, type OwnerTable, type SlotSplit } from '@holdfast/router/tables';
import type { Member } from '@holdfast/sessions/protocol';
import type { Service } from '@holdfast/spec';
import { isDrainingInstance } from '../../platform/handoff/draining-members.ts';
import type { HandoffActivity, InstanceObservation } from '../../platform/observation.ts';
import type { SessionStep } from '../../platform/step.ts';
import type { PhaseInput, Waiting } from '../phase.ts';
import { mayOwnSlots, servingOf, sideBySide, slotSplit, type SideBySide } from '../../release/serving.ts';

export interface HandoffPace {
  readonly stepSizes: BatchLimits;
  /** How long the first owner table waits for instances that are still starting, in ms. */
  readonly gatherFor: number;
}

/** On a cluster an instance gets its whole share in one step, so waiting for it would save little. */
export const HANDOFF_PACES = {
  machine: { stepSizes: BATCH_LIMITS.machine, gatherFor: 1_000 },
  cluster: { stepSizes: BATCH_LIMITS.cluster, gatherFor: 0 },
} as const satisfies Record<string, HandoffPace>;

/** Returns the handoff steps that are due for one service. */
export function planSessions(service: Service, input: PhaseInput, pace: HandoffPace): SessionStep[] {
  const { stepSizes, gatherFor } = pace;
  const view = viewOf(service, input);
  if (awaitsOthers(view, input.observed.now, gatherFor)) return sendTableToAll(view);
  const change = nextChange({ ...situationOf(service, view), stepSizes });
  if (change?.kind === 'publish')
    return [{ ...change, kind: 'publish-table', moved: movedSlots(view.active, change.table) }];
  const sends = sendTableToAll(view);
  return change === undefined ? [...sends, ...followAgain(view)] : [...sends, change];
}

/**
 * Reports a handoff in progress. There may be no step to take between two batches, although the handoff is not
 * finished.
 */
export function unsettledSessions(service: Service, input: PhaseInput): Waiting[] {
  if (service.stateful?.handoff !== true) return [];
  const view = viewOf(service, input);
  if (view.isTelling) return [{ part: service.name, reason: 'session handoff in progress' }];
  const ready = readyWithoutOwners(view);
  if (ready.length === 0) return [];
  if (ready.every((one) => isMute(one) && isOfActive(one, input)))
    return [{ part: service.name, reason: MUTE }];
  // Users may still be routed by a table from before handoff was enabled.
  const isPinned = view.stored !== undefined && view.active === undefined;
  return isPinned ? [] : [{ part: service.name, reason: 'no instance has users yet' }];
}

const MUTE =
  'its instances do not answer the handoff protocol; implement it (holdfast session check), or remove `handoff: true`';

/**
 * Whether the instances have had time to start and have never answered the handoff protocol. Each user would then reach
 * a random instance.
 */
export function lacksHandoffProtocol(service: Service, input: PhaseInput): boolean {
  const ready = service.stateful?.handoff === true ? readyWithoutOwners(viewOf(service, input)) : [];
  const isLate = ({ startedAt }: InstanceObservation): boolean =>
    input.observed.now - startedAt > service.health.start;
  return ready.length > 0 && ready.every((one) => isMute(one) && isLate(one) && isOfActive(one, input));
}

/** The instances from before `handoff` was turned on were never meant to answer. */
function isOfActive({ service, template }: InstanceObservation, { desired }: PhaseInput): boolean {
  return template === (desired.active ?? desired.latest).templates[service];
}

function isMute({ session }: InstanceObservation): boolean {
  return session?.isSilent === true && session.answer === undefined;
}

function readyWithoutOwners(view: ServiceView): InstanceObservation[] {
  return hasOwners(view) ? [] : view.instances.filter(({ state }) => state === 'ready');
}

/** Whether the table names at least one live instance. */
function hasOwners(view: ServiceView): boolean {
  const participants = participantsOf(view);
  return view.active?.members.some(({ incarnation }) => participants.has(incarnation)) === true;
}

/**
 * Instances that start together become ready a moment apart. If the first one took all slots, it would have to
 * replicate them and hand half of them off right afterwards.
 */
function awaitsOthers(view: ServiceView, now: number, gatherFor: number): boolean {
  if (hasOwners(view)) return false;
  const coming = view.instances.filter(({ state }) => state === 'starting' || state === 'ready');
  const there = coming.filter((instance) => participant(instance, view) !== undefined);
  const isEarly = there.every(({ since }) => now >= since && now - since < gatherFor);
  return there.length > 0 && there.length < coming.length && isEarly;
}

/** Publishes the table again to a router that has restarted, or that missed it when a controller died. */
function followAgain({ active, backendEpoch, isTelling }: ServiceView): SessionStep[] {
  const isBehind = backendEpoch !== undefined && backendEpoch !== active?.epoch;
  return active === undefined || isTelling || !isBehind
    ? []
    : [{ kind: 'publish-table', table: active, moved: 0, reason: 'the router is behind' }];
}

/** Everything that is known about one service. */
interface ServiceView {
  readonly stored: OwnerTable | undefined;
  /** The stored table, unless it was made before handoff was enabled. */
  readonly active: ReplicatedTable | undefined;
  readonly instances: readonly InstanceObservation[];
  /** The ids of the instances that the router knows. */
  readonly routed: ReadonlySet<string>;
  /** The epoch of the router's table, if the router reports it. */
  readonly backendEpoch: number | undefined;
  readonly activity: HandoffActivity;
  /** A table is being distributed right now. */
  readonly isTelling: boolean;
  readonly both: SideBySide | undefined;
  readonly split: SlotSplit | undefined;
  readonly now: number;
}

function viewOf({ name }: Service, { desired, observed, tables }: PhaseInput): ServiceView {
  const both = sideBySide(servingOf(desired), name);
  const instances = observed.instances.filter((instance) => instance.service === name);
  const stored = tables[name];
  const backend = observed.router.backends[name];
  const activity = observed.handOvers?.[name] ?? { isBusy: false, isPublishing: false, postponed: [] };
  return {
    now: observed.now,
    stored,
    active: isReplicated(stored) ? stored : undefined,
    instances,
    both,
    split: slotSplit(both, instances),
    routed: new Set(backend?.servers.map((server) => server.name)),
    backendEpoch: backend?.epoch,
    activity,
    isTelling: activity.isBusy || activity.isPublishing,
  };
}

function situationOf({ name }: Service, view: ServiceView): Omit<HandoffState, 'stepSizes'> {
  const { stored, active, instances, backendEpoch = 0, activity } = view;
  const answers = instances.flatMap(({ session }) => session?.answer ?? []);
  return {
    service: name,
    active,
    participants: participantsOf(view),
    boundary: view.split?.boundary,
    isBusy: activity.isBusy,
    isFrozen: answers.some(({ frozenFor }) => frozenFor > (active?.epoch ?? Infinity)),
    postponed: new Set(activity.postponed),
    after: Math.max(stored?.epoch ?? 0, backendEpoch, ...answers.map(({ epoch }) => epoch)),
  };
}

/** Sends the current table to every instance that has an older one. */
function sendTableToAll({ active, instances, isTelling }: ServiceView): SessionStep[] {
  if (active === undefined || isTelling) return [];
  return instances
    .filter(
      ({ session }) => session?.isSilent === false && (session.answer?.epoch ?? Infinity) < active.epoch,
    )
    .map(({ id, service }) => ({ kind: 'tell-table', id, service, epoch: active.epoch }));
}

function participantsOf(view: ServiceView): Map<string, Participant> {
  const found = view.instances
    .flatMap((instance) => participant(instance, view) ?? [])
    .map((one): Participant =>
      view.split?.newIds.includes(one.member.id) === true ? { ...one, isNewVersion: true } : one,
    );
  const missing = (view.activity.missing ?? []).map(silentMember);
  return new Map([...missing, ...found].map((participant) => [participant.member.incarnation, participant]));
}

function silentMember(member: Member): Participant {
  return { member, state: 'silent', epoch: 0, lacking: new Set() };
}

/** Returns undefined for a dead instance, and for one that may not own slots yet. */
function participant(instance: InstanceObservation, view: ServiceView): Participant | undefined {
  const member = memberOf(instance, view.active);
  if (member === undefined) return undefined;
  const { node, zone, session } = instance;
  const { epoch = 0, lacking = [], sessions, formatVersion } = session?.answer ?? {};
  const isNamed = view.active?.members.some(({ incarnation }) => incarnation === member.incarnation) === true;
  const state = isNamed ? namedState(instance, view) : newState(instance, view);
  return (
    state && {
      member,
      state,
      epoch,
      lacking: new Set(lacking),
      ...defined({ node, zone, sessions, formatVersion }),
    }
  );
}

/** Until an instance has reported its run id, it is assumed to be the one that the table names. */
function memberOf(
  { id, state, session }: InstanceObservation,
  active: ReplicatedTable | undefined,
): Member | undefined {
  if (state === 'dead' || session === undefined) return undefined;
  return session.member ?? active?.members.find((member) => member.id === id);
}

/** An instance gets its first slot only when users can reach it and it knows the table. */
function newState(instance: InstanceObservation, view: ServiceView): 'member' | undefined {
  const { active, routed } = view;
  const knowsTable = active === undefined || (instance.session?.answer?.epoch ?? 0) > 0;
  return isThere(instance) && mayOwnSlots(view.both, instance) && routed.has(instance.id) && knowsTable
    ? 'member'
    : undefined;
}

function isThere(instance: InstanceObservation): boolean {
  return instance.state === 'ready' && instance.session?.isSilent === false && !isDrainingInstance(instance);
}

function namedState(instance: InstanceObservation, view: ServiceView): Participant['state'] {
  if (instance.session?.isSilent === true) return 'silent';
  const mustLeave =
    isDrainingInstance(instance) || !mayOwnSlots(view.both, instance) || isSick(instance, view);
  return mustLeave ? 'leaving' : 'member';
}

/**
 * A cause that all instances share, such as the database, reaches their probes a few seconds apart. Sessions move only when the
 * difference has lasted this many ms.
 */
const SICK_AFTER_MS = 3_000;

/** An instance that fails its readiness check hands its sessions to one that passes. */
function isSick({ state, since }: InstanceObservation, { instances, both, now }: ServiceView): boolean {
  const isHealthy = (other: InstanceObservation): boolean =>
    isThere(other) && mayOwnSlots(both, other) && now - other.since >= SICK_AFTER_MS;
  return state === 'unready' && now - since >= SICK_AFTER_MS && instances.some(isHealthy);
}
