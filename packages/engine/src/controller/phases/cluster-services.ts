/**
 * The services phase on a cluster applies each active service's objects, and Kubernetes starts, replaces and stops the
 * pods. On the first deployment no version is active until the migrations are applied. The desired pods are started
 * anyway where they can wait for the migrations themselves.
 */
import type { Service } from '@holdfast/spec';
import type {
  InstanceObservation,
  InstanceState,
  ObjectObservation,
  RolloutObservation,
} from '../../platform/observation.ts';
import type { ObjectStep } from '../../platform/step.ts';
import { isClosed, isHeld, servingOf } from '../../release/serving.ts';
import { instanceCount } from '../../scaling/instance-count.ts';
import type { PhaseInput, PhasePlan, Waiting } from '../phase.ts';
import { awaitedService } from './dependencies.ts';
import { lacksSecrets, planObjects } from './objects.ts';
import { recreateHint } from './recreate-hint.ts';
import { awaitsClosing, oldInstances } from './recreation.ts';

export function planClusterServices(input: PhaseInput): PhasePlan<ObjectStep> {
  const { latest, active = latest } = input.desired;
  if (input.desired.active === undefined && latest.startsAfterMigrations) return { steps: [], waiting: [] };
  if (active.serving?.idle !== undefined) return planObjects('services', input, () => lacksSecrets(input));
  const ranks = active.app.services.flatMap((service) => rankInstances(service, input));
  const toBeRanked = new Set(ranks.flatMap((step) => ('service' in step ? [step.service] : [])));
  const held = new Set(
    active.app.services.filter((service) => heldFor(service, input) !== undefined).map(({ name }) => name),
  );
  const objects = planObjects(
    'services',
    input,
    ({ kind, part, state, isInTheWay = false }) =>
      toBeRanked.has(part) ||
      held.has(part) ||
      (state === 'orphaned' && !isInTheWay ? isStillOfUse(kind, input) : lacksSecrets(input)),
  );
  const services = active.app.services.flatMap((service) => waitingFor(service, input));
  return { steps: [...ranks, ...objects.steps], waiting: [...objects.waiting, ...services] };
}

/**
 * Objects that a release no longer needs are kept until it is accepted, because old instances may use them and a
 * rollback should find their sessions. An autoscaler is deleted at once, because it would compete for the replica
 * count.
 */
function isStillOfUse(kind: string, { desired: { active, accepted } }: PhaseInput): boolean {
  return active !== accepted && kind !== 'HorizontalPodAutoscaler' && kind !== 'CronJob';
}

/**
 * Sets pod deletion costs before a scale-down, so that the ReplicaSet removes the pods with the fewest users. The costs
 * are cleared afterwards.
 */
function rankInstances(service: Service, { desired, observed }: PhaseInput): ObjectStep[] {
  if (service.stateful === undefined) return [];
  const rollout = observed.rollouts?.[service.name];
  if (rollout === undefined || rollout.state === 'absent') return [];
  const staying = observed.instances.filter((i) => i.service === service.name && i.state !== 'leaving');
  const shrinks = instanceCount(service, desired.scale) < rollout.replicas;
  const isRanked = (one: InstanceObservation): boolean =>
    shrinks ? one.rank !== undefined || usersOf(one) === undefined : one.rank === undefined;
  if (staying.every(isRanked)) return [];
  if (!shrinks && rollout.state !== 'complete') return [];
  const ranks = staying.map((one) => [one.id, shrinks ? (usersOf(one) ?? 0) : null] as const);
  return [{ kind: 'rank-instances', service: service.name, ranks: Object.fromEntries(ranks) }];
}

/** With handoff the routers keep no sticky sessions, so only the instance knows its count. */
function usersOf({ session, users }: InstanceObservation): number | undefined {
  return session?.answer?.sessions ?? users;
}

/** Returns the dependency or the component for which changes to a service's objects wait. Kubernetes itself restarts pods in any order. */
function heldFor(service: Service, input: PhaseInput): string | undefined {
  const { observed } = input;
  const { name } = service;
  if (awaitsClosing(name, input)) return 'the routers';
  // Instances must stop for maintenance, or for a release without overlap, even if what they depend on is down.
  const mustStop =
    isHeld(service, input.desired) ||
    (isClosed(name, servingOf(input.desired)) && oldInstances(name, input).length > 0);
  const awaited = mustStop ? undefined : awaitedService(service, input);
  const isChanging = ({ part, state }: ObjectObservation): boolean =>
    part === service.name && state !== 'as-wanted';
  return awaited !== undefined && observed.objects?.some(isChanging) === true ? awaited : undefined;
}

function waitingFor(service: Service, input: PhaseInput): Waiting[] {
  const { observed } = input;
  const { name } = service;
  const awaited = heldFor(service, input);
  if (awaited !== undefined) return [{ part: name, reason: `waits for ${awaited}` }];
  const rollout = observed.rollouts?.[name] ?? { state: 'absent', replicas: 0 };
  const own = observed.instances.filter((instance) => instance.service === name);
  // A draining or lost instance has already been replaced, so nothing waits for it.
  const troubled = own.filter(({ state, problem }) => problem !== undefined && isDesired(state));
  return [
    ...rolloutReason(name, rollout),
    ...recreateHint(service, own),
    ...troubled.map(({ id, state, problem = '' }) => ({ part: id, reason: `${state}: ${problem}` })),
  ];
}

function rolloutReason(part: string, { state, problem }: RolloutObservation): Waiting[] {
  switch (state) {
    case 'complete':
      return [];
    case 'absent':
      return [{ part, reason: 'is being created' }];
    case 'changing':
      return [{ part, reason: problem ?? 'being reconciled' }];
    case 'stuck':
      return [{ part, reason: problem ?? 'does not become ready' }];
  }
}

function isDesired(state: InstanceState): boolean {
  return state !== 'leaving' && state !== 'dead';
}
