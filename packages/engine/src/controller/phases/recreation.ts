/**
 * The recreation phase opens each service that is replaced without overlap, once its new instances can take its users. It also
 * tells the services phases what such a service waits for. Pure, and the same on both platforms.
 */
import { listed } from '@holdfast/base/text';
import type { Service } from '@holdfast/spec';
import type { InstanceObservation } from '../../platform/observation.ts';
import { afterOpening, afterRestart, requestedRestarts } from '../../release/recreation.ts';
import { isClosed, servingOf, sideBySide, withServing } from '../../release/serving.ts';
import type { ReleaseStep } from '../../release/state.ts';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import { countOf, progressOf } from '../progress.ts';
import { isUpToDate } from './objects.ts';
import { planOwners } from './owners.ts';
import { unsettledSessions } from './sessions.ts';

/** Once one instance has been ready for `health.start` and this many ms, it serves without waiting for the others. */
const OTHERS_MARGIN_MS = 60_000;

export function planRecreation(input: PhaseInput): PhasePlan<ReleaseStep> {
  const { active, accepted, recreation } = input.desired;
  const closed = recreation?.closed ?? [];
  const waiting = closed.map((part) => ({ part, reason: describeWait(part, input) }));
  const restart = begunRestart(input);
  if (restart !== undefined) return { steps: [restart], waiting };
  const opened = closed.filter((name) => {
    const service = active?.app.services.find((one) => one.name === name);
    return service === undefined || servingOf(input.desired).idle !== undefined || canOpen(service, input);
  });
  if (recreation === undefined || opened.length === 0) return { steps: [], waiting };
  const next = afterOpening(recreation, opened, active !== accepted);
  const change = `send requests to ${listed(opened)} again`;
  return { steps: [{ kind: 'update-recreation', recreation: next, change }], waiting };
}

/** A service whose instances could not be started again is not closed. One with a canary keeps both versions anyway. */
function begunRestart(input: PhaseInput): ReleaseStep | undefined {
  const { desired, observed } = input;
  const name = requestedRestarts(desired).find((one) => observed.lacksCode?.active[one] === undefined);
  if (name === undefined) return undefined;
  const closes = oldInstances(name, input).length > 0 && sideBySide(servingOf(desired), name) === undefined;
  const change = closes ? `restart ${name} without overlap` : `${name} needs no restart without overlap`;
  return { kind: 'update-recreation', recreation: afterRestart(desired, name, closes), change };
}

/** Returns the instances that are not of the active revision, and may still run. */
export function oldInstances(name: string, { desired, observed }: PhaseInput): InstanceObservation[] {
  const revision = desired.active?.templates[name];
  return observed.instances.filter(
    ({ service, template, state, mayRun }) =>
      revision !== undefined &&
      service === name &&
      template !== revision &&
      (state !== 'dead' || mayRun === true),
  );
}

/** Whether a closed service's old instances must keep serving, because a router may still send them requests. */
export function awaitsClosing(name: string, input: PhaseInput): boolean {
  return (
    isClosed(name, servingOf(input.desired)) &&
    !isRouted(input) &&
    oldInstances(name, input).some(({ state }) => state === 'ready')
  );
}

/** Whether a service must start no instance yet. Versions of different services may not fit together either. */
export function awaitsOldInstances(name: string, input: PhaseInput): boolean {
  const { closed = [] } = servingOf(input.desired);
  return (
    requestedRestarts(input.desired).includes(name) ||
    (closed.includes(name) && closed.some((one) => oldInstances(one, input).length > 0))
  );
}

function isRouted({ desired, observed: { router } }: PhaseInput): boolean {
  const { active } = desired;
  return (
    active !== undefined &&
    router.structure === withServing(active, servingOf(desired)).structure &&
    (router.lacks ?? []).length === 0
  );
}

function canOpen(service: Service, input: PhaseInput): boolean {
  const { observed } = input;
  const { name } = service;
  if (oldInstances(name, input).length > 0 || !isUpToDate(name, observed)) return false;
  if (countOf(service, input) === 0) return true;
  const ready = observed.instances.filter((one) => one.service === name && one.state === 'ready');
  const hasWaited = ready.some(({ since }) => observed.now - since > service.health.start + OTHERS_MARGIN_MS);
  const isUp = ready.length > 0 && (progressOf(service, input).state === 'complete' || hasWaited);
  return isUp && isRouted(input) && routesTo(service, ready, input);
}

/** Whether every user would reach an instance now. */
function routesTo(service: Service, ready: readonly InstanceObservation[], input: PhaseInput): boolean {
  const { name, stateful } = service;
  const backend = input.observed.router.backends[name];
  if (backend === undefined) return true;
  if (!ready.every(({ id }) => backend.servers.some((server) => server.name === id && server.up)))
    return false;
  if (stateful === undefined) return true;
  if (stateful.handoff) return unsettledSessions(service, input).length === 0;
  const own = input.observed.instances.filter((one) => one.service === name);
  return planOwners(service, own, input).length === 0;
}

function describeWait(name: string, input: PhaseInput): string {
  if (awaitsClosing(name, input)) return 'waits until the router holds its requests';
  const until = awaitsOldInstances(name, input) ? 'the old instances stop' : 'its instances start';
  const isRoutedTo = Object.hasOwn(input.observed.router.backends, name);
  return `is replaced without overlap: ${until}${isRoutedTo ? ', and requests wait or get the maintenance page' : ''}`;
}
