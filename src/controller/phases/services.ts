import type { Service } from '../../app/model.ts';
import type { InstanceObservation } from '../../platform/observation.ts';
import type { ProcessStep } from '../../platform/step.ts';
import { hasOwnVolumes } from '../../app/volumes.ts';
import { defined } from '../../base/defined.ts';
import type { OwnerTable } from '../../routing/owner-table.ts';
import { KILL_MARGIN_MS } from '../../scaling/kill-margin.ts';
import {
  finishStopping,
  planRollout,
  type InstanceStep,
  type DesiredRollout,
  type Traffic,
} from '../../scaling/rollout.ts';
import { instanceCount } from '../../scaling/instance-count.ts';
import type { PhaseInput, PhasePlan, Waiting } from '../phase.ts';
import { awaitedService } from './dependencies.ts';
import { recreateHint } from './recreate-hint.ts';
import { canaryOf, keepsOldVersion, type Canary } from '../../scaling/canary/canary.ts';
import { planSideBySide } from '../../scaling/canary/side-by-side.ts';
import { awaitsRole } from '../site-role.ts';

/**
 * The services phase on a machine rolls each active service out to its desired instances, and stops the instances of
 * removed services.
 */
export function planServices(input: PhaseInput): PhasePlan<ProcessStep> {
  const { desired, observed } = input;
  const { active } = desired;
  if (active === undefined)
    return { steps: [], waiting: [{ part: 'services', reason: 'wait for the migrations' }] };
  // Sessions do not move between sites, so a replica's instances stop without draining.
  const services = desired.replicaSite === undefined ? active.app.services : [];
  const reason =
    desired.replicaSite === undefined ? 'the file no longer names its service' : 'this is a replica site';
  const plans = services.map((service) => planService(service, input));
  const proxy = planServiceProxy(observed);
  const known = new Set(services.map((service) => service.name));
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

function planServiceProxy({ serviceProxy }: PhaseInput['observed']): PhasePlan<ProcessStep> {
  if (serviceProxy === undefined || serviceProxy.state === 'ready') return { steps: [], waiting: [] };
  const waiting = [{ part: 'service-proxy', reason: serviceProxy.problem ?? 'being updated' }];
  return { steps: serviceProxy.state === 'outdated' ? [{ kind: 'update-service-proxy' }] : [], waiting };
}

function replacementOf(service: Service): DesiredRollout['replacement'] {
  return hasOwnVolumes(service) ? 'in-place' : service.strategy;
}

function countOf(service: Service, { desired, observed }: PhaseInput): number {
  return observed.stopped?.includes(service.name) === true ? 0 : instanceCount(service, desired.scale);
}

function holdingCanary({ name }: Service, { desired }: PhaseInput): Canary | undefined {
  const canary = canaryOf(desired.canaries, name);
  return canary !== undefined && keepsOldVersion(canary) ? canary : undefined;
}

function planService(service: Service, input: PhaseInput): PhasePlan<InstanceStep> {
  const { desired, observed } = input;
  const table = input.tables[service.name];
  const own = observed.instances
    .filter((instance) => instance.service === service.name)
    .map((instance) => (isGivenUp(instance, table) ? { ...instance, hung: true } : instance));
  const count = countOf(service, input);
  const lacking = lackingPart(service, input);
  const rollout: DesiredRollout = {
    ...defined({ replacement: replacementOf(service) }),
    isHeld: lacking !== undefined,
    service: service.name,
    count,
    template: desired.active?.templates[service.name] ?? '',
    startsAtOnce: startsAtOnce(observed),
    startWithin: service.health.start,
    leaveWithin: service.stateful?.drain ?? service.stop,
    stopWithin: stopWithin(service),
  };
  const canary = holdingCanary(service, input);
  const due = planSideBySide(canary, rollout, own, (goal, instances) =>
    planRollout(goal, instances, (id) => traffic(id, service, input), observed.now),
  );
  const hold = lacking !== undefined || isTableFirst(service, own, input);
  const steps = hold ? due.filter((step) => step.kind !== 'start-instance') : due;
  const held: Waiting[] =
    lacking !== undefined &&
    (steps.length < due.length || own.some(({ template }) => template !== rollout.template))
      ? [{ part: service.name, reason: `waits for ${lacking}` }]
      : [];
  return {
    steps,
    waiting: [...held, ...waitingFor(rollout, own, canary), ...recreateHint(service, own)],
  };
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
  if (awaitsRole(input)) return "the site's role";
  if (lacksLedger(input)) return 'the ledger';
  // A dependency can be reached only once the proxy knows its instance.
  const isUnreachable = service.dependsOn !== undefined && (serviceProxy?.state ?? 'ready') !== 'ready';
  return awaitedService(service, input.observed) ?? (isUnreachable ? 'the service proxy' : undefined);
}

/** A failing ledger does not keep instances from using the database. */
function lacksLedger({ desired, observed }: PhaseInput): boolean {
  if (desired.active?.app.ledger === undefined || observed.ledger?.hasTables === true) return false;
  return ['absent', 'starting'].includes(observed.ledger?.state ?? 'absent');
}

/** Half of the CPUs are left to the instances that are serving. */
function startsAtOnce({ processors = Infinity }: PhaseInput['observed']): number {
  return Math.max(1, Math.floor(processors / 2));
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
  canary: Canary | undefined,
): Waiting[] {
  if (canary !== undefined)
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

function endOrphan(instance: InstanceObservation, reason: string, { observed }: PhaseInput): InstanceStep[] {
  switch (instance.state) {
    case 'dead':
      return [{ kind: 'forget-instance', id: instance.id }];
    case 'stopping':
      return finishStopping(instance, ORPHAN_STOP_WITHIN, observed.now);
    case 'starting':
    case 'ready':
    case 'unready':
    case 'leaving':
      return [
        {
          kind: 'stop-instance',
          id: instance.id,
          reason,
          failure: false,
        },
      ];
  }
}

/** The grace period of a service that the file no longer has, and whose `stop` is therefore unknown, in ms. */
const ORPHAN_STOP_WITHIN = 10_000;

/** Returns how many users an instance still has. Without a router there are no requests, but there may be sessions. */
function traffic(id: string, service: Service, input: PhaseInput): Traffic {
  // TCP connections may last forever, so the instance closes them itself when it is stopped.
  if (service.isTcp) return { drained: input.observed.serviceProxy?.state !== 'outdated', users: 0 };
  const owns = service.stateful?.handoff === true && input.tables[service.name]?.owners.includes(id);
  // While it is an owner, some of its sessions are not yet on enough other instances.
  return owns === true
    ? { drained: false, users: sessionsOf(id, input.observed) }
    : routedTraffic(id, service, input);
}

function routedTraffic(id: string, service: Service, { observed, tables }: PhaseInput): Traffic {
  const backend = observed.router.backends[service.name];
  const server = backend?.servers.find((s) => s.name === id);
  // A router that is running but not responding may still send users there.
  if (server === undefined) return { drained: observed.router.state !== 'starting', users: 0 };
  if (service.stateful === undefined)
    return { drained: server.draining && server.requests === 0, users: server.requests };
  const users = Math.max(server.pins ?? 0, server.requests);
  const counted = server.pins !== undefined;
  return { drained: counted && users === 0 && isClosed(id, backend?.epoch, tables[service.name]), users };
}

function sessionsOf(id: string, { instances }: PhaseInput['observed']): number {
  return instances.find((instance) => instance.id === id)?.session?.answer?.sessions ?? 0;
}

/**
 * Whether no new user can arrive: the router uses the current owner table, and that table does not name the instance.
 */
function isClosed(id: string, epoch: number | undefined, table: OwnerTable | undefined): boolean {
  return table !== undefined && table.epoch === epoch && !table.owners.includes(id);
}
