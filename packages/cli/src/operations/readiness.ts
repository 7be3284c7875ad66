/** Derives from a status how far each component and service is, and whether waiting longer makes sense. Pure. */
import {
  componentsOf,
  isFailedState,
  type AppStatus,
  type Component,
  type ServiceStatus,
} from '@holdfast/engine/status';

export interface PartReadiness {
  readonly name: string;
  readonly done: boolean;
  readonly failed: boolean;
  /** Where it listens once it is done, and otherwise what it waits for. */
  readonly text: string;
}

/** Returns the components and services in the order in which they become ready. */
export function readinessOfParts(status: AppStatus): PartReadiness[] {
  const components = (followsServices: boolean): PartReadiness[] =>
    componentsOf(status)
      .filter((component) => component.followsServices === followsServices)
      .map((component) => componentReadiness(component, status));
  return [
    ...components(false),
    ...(status.idle === undefined ? status.services : []).map(
      (service) => heldWorker(service) ?? serviceReadiness(service, status),
    ),
    ...components(true),
  ];
}

/** Like `readinessOfParts`, but a service is not done while instances of an earlier revision serve, as they do during migrations. */
export function readinessOfRelease(status: AppStatus): PartReadiness[] {
  const behind = status.services
    .filter(({ instances }) =>
      instances.some(({ state, outdated }) => state === 'ready' && outdated === true),
    )
    .map(({ name }) => name);
  return readinessOfParts(status).map((part) =>
    part.done && status.state !== 'ready' && behind.includes(part.name)
      ? { ...part, done: false, text: 'the previous version is running' }
      : part,
  );
}

export const HAS_OLD_USERS =
  'some users stay on the previous version until their sessions move or end, or stateful.drain is over';

/** An App on a cluster is ready while its old pods drain, but its version does not serve everybody yet. */
export function untilOldUsersLeave(status: AppStatus): AppStatus {
  const waits = status.services
    .filter(({ stateful, sharesSessions }) => stateful && sharesSessions !== true)
    .filter(({ instances }) =>
      instances.some(
        ({ state, outdated, pinned }) => state === 'leaving' && outdated === true && pinned !== 0,
      ),
    )
    .map(({ name }) => ({ part: name, reason: HAS_OLD_USERS }));
  return status.state !== 'ready' || waits.length === 0
    ? status
    : { ...status, state: 'changing', waiting: waits };
}

/** A release is not over for its command while the verdict on its traffic is open. */
export function untilJudged(status: AppStatus): AppStatus {
  if (status.state !== 'ready' || status.lastRelease?.state !== 'watching') return status;
  const waiting = [
    {
      part: status.name,
      reason: 'some requests have failed, so its traffic is watched for a few more seconds',
    },
  ];
  return { ...status, state: 'changing', waiting };
}

function componentReadiness(
  { name, state, problem, isReady, whenReady }: Component,
  { waiting }: AppStatus,
): PartReadiness {
  const text = isReady
    ? whenReady
    : (waiting.find(({ part }) => part === name)?.reason ??
      (name === 'backup' ? problem : undefined) ??
      state);
  return { name, done: isReady, failed: isFailedState(state), text };
}

function heldWorker({ name, held, instances }: ServiceStatus): PartReadiness | undefined {
  return held === undefined
    ? undefined
    : { name, done: instances.length === 0, failed: false, text: `held, because ${held}` };
}

function serviceReadiness(service: ServiceStatus, status: AppStatus): PartReadiness {
  const { name, wanted, instances, copies } = service;
  const waits = status.waiting.filter(({ part }) => part === name || part.startsWith(`${name}-`));
  const ready = instances.filter(({ state }) => state === 'ready');
  const addresses = ready.map(({ id, address }) => `${id} ${address}`.trimEnd()).join(', ');
  const areAllUnresponsive = ready.length > 0 && copies?.silent.length === ready.length;
  return {
    name,
    done: wanted > 0 && waits.length === 0 && service.ready >= wanted,
    failed:
      hasFailedInstance(service) ||
      (status.state === 'failing' && (areAllUnresponsive || isAborted(service))),
    text: waits.length === 0 && service.ready > 0 ? addresses : describeWaits(service, waits),
  };
}

const FAILED_PULL = /^\S+: (ErrImagePull|ImagePullBackOff)\b/;

function isAborted({ rollout }: ServiceStatus): boolean {
  return rollout?.state === 'aborted';
}

/**
 * A kubelet that is late with a pull secret fails one pull, and tries again. So a pull counts only once no instance of that version is
 * left that has the image or may get it. A node that can never pull still ends the release, at the controller's deadline.
 */
function hasFailedInstance({ instances }: ServiceStatus): boolean {
  const mayPull = instances.some(
    ({ failed, outdated, state }) => !failed && outdated !== true && ['starting', 'ready'].includes(state),
  );
  return instances.some(
    ({ failed, state, problem = '' }) =>
      failed && state !== 'ready' && !(mayPull && FAILED_PULL.test(problem)),
  );
}

/** After a rollback, the instances that leave are not what has failed. */
function describeWaits(service: ServiceStatus, waits: AppStatus['waiting']): string {
  const reasons = [...new Set(waits.map(({ reason }) => reason))].join('; ') || 'waiting';
  return isAborted(service) ? `its new version is being rolled back: ${reasons}` : reasons;
}

/**
 * Whether further waiting is unlikely to help: everything is ready, or each component is either done or failing, or
 * something has failed that all services depend on.
 * @param services limits the check to these
 */
export function isDecided(status: AppStatus, services?: readonly string[]): boolean {
  if (status.state !== 'failing') return status.state === 'ready';
  if (status.problem !== undefined && services === undefined) return true;
  const parts = readinessOfParts(status).filter(
    ({ name }) => services === undefined || services.includes(name),
  );
  const runs = status.services.some((s) => services?.includes(s.name) === true && s.instances.length > 0);
  const held = status.migrations.state === 'held' && !runs;
  const blocked = status.database.state === 'failed' || held;
  return blocked || parts.every((part) => part.done || part.failed);
}
