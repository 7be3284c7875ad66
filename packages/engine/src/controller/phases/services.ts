import { defined } from '@holdfast/base';
import type { OwnerTable } from '@holdfast/router/tables';
import { hasOwnVolumes, type Service } from '@holdfast/spec';
import type { InstanceObservation } from '../../platform/observation.ts';
import type { ProcessStep } from '../../platform/step.ts';
import { KILL_MARGIN_MS } from '../../scaling/kill-margin.ts';
import {
  finishStopping,
  planRollout,
  type InstanceStep,
  type DesiredRollout,
} from '../../scaling/rollout.ts';
import type { PhaseInput, PhasePlan, Waiting } from '../phase.ts';
import { awaitedService } from './dependencies.ts';
import { drainLimit } from './drain-limits.ts';
import { recreateHint } from './recreate-hint.ts';
import { awaitsClosing, awaitsOldInstances, oldInstances } from './recreation.ts';
import { awaitsVerdict, isClosed, servingOf, sideBySide } from '../../release/serving.ts';
import { fromLastGood, planSideBySide } from '../../release/side-by-side.ts';
import { countOf } from '../progress.ts';
import { runningRequests, traffic } from './traffic.ts';

/**
 * The services phase on a machine rolls each active service out to its desired instances, and stops the instances of
 * removed services.
 */
export function planServices(input: PhaseInput): PhasePlan<ProcessStep> {
  const { desired, observed } = input;
  const { active } = desired;
  if (active === undefined)
    return { steps: [], waiting: [{ part: 'services', reason: 'wait for the migrations' }] };
  // An idle application's sessions have nowhere to go, so its instances stop without draining.
  const { idle } = servingOf(desired);
  const services = idle === undefined ? active.app.services : [];
  const reason = idle?.reason ?? 'the file no longer names its service';
  const plans = services.map((service) => planService(service, input));
  const proxy = planServiceProxy(observed);
  const known = new Set([...services, ...(idle ? [] : keptForRollback(input))].map(({ name }) => name));
  const orphans = observed.instances.filter((instance) => !known.has(instance.service));
  return {
    steps: [
      ...proxy.steps,
      ...plans.flatMap((p) => p.steps),
      ...orphans.flatMap((orphan) => endOrphan(orphan, reason, input)),
    ],
    waiting: [
      ...plans.flatMap((p) => p.waiting),
      ...proxy.waiting,
      ...orphans.map(({ id }) => ({
        part: id,
        reason: `stopping, because ${reason}`,
      })),
    ],
  };
}

/** A removed service stays until the release is accepted, unless its successor may need its volumes. */
function keptForRollback({ desired: { active, accepted } }: PhaseInput): readonly Service[] {
  return active === accepted
    ? []
    : (accepted?.app.services.filter(({ volumes }) => volumes === undefined) ?? []);
}

function planServiceProxy({ serviceProxy }: PhaseInput['observed']): PhasePlan<ProcessStep> {
  if (serviceProxy === undefined || serviceProxy.state === 'ready') return { steps: [], waiting: [] };
  const waiting = [{ part: 'service-proxy', reason: serviceProxy.problem ?? 'being updated' }];
  return { steps: serviceProxy.state === 'outdated' ? [{ kind: 'update-service-proxy' }] : [], waiting };
}

function replacementOf(service: Service): DesiredRollout['replacement'] {
  return hasOwnVolumes(service) ? 'in-place' : service.strategy;
}

function planService(service: Service, input: PhaseInput): PhasePlan<InstanceStep> {
  const { active, accepted } = input.desired;
  const { name } = service;
  const revision = active?.templates[name] ?? '';
  const last = accepted?.templates[name];
  if (!isReplacedLast(service, input)) return planRevision(service, 'active', revision, input);
  const { steps = [], waiting = [] } =
    last === undefined ? {} : planRevision(service, 'accepted', last, input);
  return {
    steps: fromLastGood(last ?? '', steps),
    waiting: [...(revision === last ? [] : [{ part: name, reason: AWAITS_VERDICT }]), ...waiting],
  };
}

/** A worker has no canary, and its old code may be gone after an update. So it is updated after the verdict, unless a service needs it. */
function isReplacedLast({ name, isWorker }: Service, { desired }: PhaseInput): boolean {
  const isNeeded = desired.active?.app.services.some(({ dependsOn }) => dependsOn?.includes(name)) === true;
  return isWorker === true && !isNeeded && awaitsVerdict(servingOf(desired));
}

function planRevision(
  service: Service,
  version: 'active' | 'accepted',
  template: string,
  input: PhaseInput,
): PhasePlan<InstanceStep> {
  const { desired, observed } = input;
  const { name } = service;
  const own = observed.instances
    .filter((instance) => instance.service === name)
    .map((instance) => (isGivenUp(instance, input.tables[name]) ? { ...instance, hung: true } : instance));
  const lacking = lackingPart(service, input) ?? lackingCode(name, version, input);
  const rollout = {
    ...rolloutOf(service, input),
    template,
    isHeld: lacking !== undefined,
    ...withoutOverlap(service, input),
  };
  const due = dueSteps(service, rollout, own, input);
  const hold = lacking !== undefined || awaitsOldInstances(name, input) || isTableFirst(service, own, input);
  const steps = due.filter(
    (step) => step.kind !== 'start-instance' || !(hold || startsLostCode(step, input)),
  );
  // After a rollback, the instances of the refused version are drained without being replaced.
  const current = own.filter((one) => one.template === template).length;
  const isHeld = steps.length < due.length || current < Math.min(own.length, rollout.count);
  return {
    steps,
    waiting: [
      ...(lacking !== undefined && isHeld ? [{ part: name, reason: `waits for ${lacking}` }] : []),
      ...waitingFor(rollout, own, sideBySide(servingOf(desired), name)?.keepsOld === true),
      ...recreateHint(service, own),
    ],
  };
}

function rolloutOf(service: Service, input: PhaseInput): Omit<DesiredRollout, 'template'> {
  return {
    ...defined({ replacement: replacementOf(service) }),
    service: service.name,
    count: countOf(service, input),
    startsAtOnce: startsAtOnce(input.observed),
    startsOneFirst: service.changesSchema === true,
    startWithin: service.health.start,
    leaveWithin: drainLimit(service),
    stopWithin: stopWithin(service),
  };
}

/**
 * The old instances of a closed service only finish their requests. They do not wait for a dependency, which may be closed too, and
 * then waits for them.
 */
function withoutOverlap(service: Service, input: PhaseInput): Partial<DesiredRollout> {
  const { name, stop } = service;
  if (!isClosed(name, servingOf(input.desired)) || oldInstances(name, input).length === 0) return {};
  const isHeld = awaitsClosing(name, input) || lackingCode(name, 'active', input) !== undefined;
  return { replacement: 'recreate', leaveWithin: stop, isHeld };
}

const AWAITS_VERDICT = 'waits until the new version has all users';

function dueSteps(
  service: Service,
  rollout: DesiredRollout,
  own: readonly InstanceObservation[],
  input: PhaseInput,
): InstanceStep[] {
  const both = sideBySide(servingOf(input.desired), service.name);
  const plan: Parameters<typeof planSideBySide>[3] = (goal, instances) =>
    planRollout(goal, instances, (id) => traffic(id, service, input), input.observed.now);
  return both?.keepsOld === true ? planSideBySide(both, rollout, own, plan) : plan(rollout, own);
}

/** The folder may have the code of a version whose migrations have not run, or that was rolled back. */
function lackingCode(
  name: string,
  version: 'active' | 'accepted',
  { observed }: PhaseInput,
): string | undefined {
  const reason = observed.lacksCode?.[version][name];
  return reason && `a release to succeed before it starts instances, because ${reason}`;
}

function startsLostCode(
  { service, revision }: { service: string; revision?: string },
  input: PhaseInput,
): boolean {
  return revision !== undefined && lackingCode(service, 'accepted', input) !== undefined;
}

/** An instance with handoff knows its grace period after SIGTERM and may use all of it, so it gets a margin. */
function stopWithin({ stop, stateful }: Service): number {
  return stateful?.handoff === true ? stop + KILL_MARGIN_MS : stop;
}

/** How long an unresponsive instance is tolerated when it owns no slots, and when it does, in ms. */
const SILENCE_OF_NONE = 7_000;
const SILENCE_OF_SOME = 30_000;

/**
 * Whether an unresponsive instance should be restarted as if its liveness probe had failed. Sessions without a replica
 * are lost with it, but their users are already getting no responses. An instance that still serves users is never
 * given up.
 */
function isGivenUp({ id, state, session }: InstanceObservation, table: OwnerTable | undefined): boolean {
  const { isSilent = false, silentFor = 0 } = session ?? {};
  if (!isSilent || state !== 'unready') return false;
  const hasNothing = table?.owners.includes(id) === false;
  return silentFor > (hasNothing ? SILENCE_OF_NONE : SILENCE_OF_SOME);
}

/** Returns the component that new instances must wait for. */
function lackingPart(service: Service, input: PhaseInput): string | undefined {
  const { database, serviceProxy } = input.observed;
  if (!['none', 'ready'].includes(database.state)) return 'the database';
  if (input.writeHold?.awaited !== undefined) return input.writeHold.awaited;
  if (lacksLedger(input)) return 'the ledger';
  // A dependency can be reached only once the proxy knows its instance.
  const isUnreachable = service.dependsOn !== undefined && (serviceProxy?.state ?? 'ready') !== 'ready';
  return awaitedService(service, input) ?? (isUnreachable ? 'the service proxy' : undefined);
}

/** A failing ledger does not keep instances from using the database. */
function lacksLedger({ desired, observed }: PhaseInput): boolean {
  if (desired.active?.app.ledger === undefined || observed.ledger?.hasTables === true) return false;
  return ['absent', 'starting'].includes(observed.ledger?.state ?? 'absent');
}

/** Half of the CPUs are left to the instances that are serving. */
function startsAtOnce({ cpus = Infinity }: PhaseInput['observed']): number {
  return Math.max(1, Math.floor(cpus / 2));
}

/** How long a restart waits for the owner table that drops the dead instance, in ms. */
const TABLE_WITHIN = 500;

/**
 * After a crash the new owner table goes first. Its users are waiting for that table, and starting a process would
 * compete for the CPU.
 */
function isTableFirst(
  { name, stateful }: Service,
  own: readonly InstanceObservation[],
  { observed, tables }: PhaseInput,
): boolean {
  if (stateful?.handoff !== true || !own.some(({ state }) => state === 'ready')) return false;
  const isTelling = observed.handOvers?.[name]?.isPublishing === true;
  const owners = tables[name]?.owners ?? [];
  return own.some(
    ({ id, state, since }) =>
      state === 'dead' && observed.now - since < TABLE_WITHIN && (isTelling || owners.includes(id)),
  );
}

function waitingFor(
  { service, count, template }: DesiredRollout,
  own: readonly InstanceObservation[],
  hasTwoVersions: boolean,
): Waiting[] {
  if (hasTwoVersions)
    return own.filter((i) => i.state !== 'ready').map((i) => ({ part: i.id, reason: describeInstance(i) }));
  const settled = own.filter((i) => i.state === 'ready' && i.template === template).length;
  const others = own.filter((i) => i.state !== 'ready' || i.template !== template);
  const outdated = own.filter((i) => i.state === 'ready' && i.template !== template).length;
  const meanwhile = outdated === 0 ? '' : `, and ${outdated} that are to be replaced serve meanwhile`;
  const missing =
    settled < count ? [{ part: service, reason: `${settled} of ${count} ready${meanwhile}` }] : [];
  return [...missing, ...others.map((i) => ({ part: i.id, reason: describeInstance(i) }))];
}

function describeInstance(instance: InstanceObservation): string {
  const problem = instance.problem === undefined ? '' : `: ${instance.problem}`;
  return instance.state === 'ready' ? 'outdated, waits to be replaced' : `${instance.state}${problem}`;
}

/** A removed service has its `stop` time to finish its requests. */
function endOrphan(instance: InstanceObservation, reason: string, input: PhaseInput): InstanceStep[] {
  const { id, state, stopWithin: within = ORPHAN_STOP_WITHIN } = instance;
  const { now } = input.observed;
  if (state === 'dead') return [{ kind: 'forget-instance', id }];
  if (state === 'stopping') return finishStopping(instance, within, now);
  const { leaveBy = now + within } = instance;
  const isBusy = servingOf(input.desired).idle === undefined && runningRequests(instance, input.observed) > 0;
  if (!isBusy || now >= leaveBy) return [{ kind: 'stop-instance', id, reason, failure: false }];
  return state === 'leaving' ? [] : [{ kind: 'retire-instance', id, leaveBy, reason }];
}

/** The grace period of an instance whose record has no `stop` time, in ms. */
const ORPHAN_STOP_WITHIN = 10_000;
