/** Converts the status of an App resource to the status that a machine would report. Pure. */
import { defined, shortDigest } from '@holdfast/base';
import { allUnquoted } from '@holdfast/base/text';
import type { AppStatus, InstanceStatus, ServiceStatus, Status } from '@holdfast/engine/status';
import type { AppObject } from '../platform/observe/kinds.ts';
import { appCondition, readinessOf, type Readiness } from '../platform/observe/readiness.ts';

/** Overrides that this client has written and that the controller may not have seen yet. */
export interface PendingOverrides {
  /** The requested instance counts, by service. */
  readonly counts?: Readonly<Record<string, number>>;
  /** The UIDs of the pods that a restart must replace, by service. A StatefulSet reuses their names. */
  readonly replaced?: Readonly<Record<string, readonly string[]>>;
  /** Set after a retry of the migrations: the transition time of the App's `Stalled` condition before the retry. */
  readonly heldSince?: string;
}

export function statusOfApp(object: AppObject): AppStatus {
  const readiness = readinessOf(object);
  const { problem, ...state } = stateOf(readiness, reported(object));
  const known = { ...NOTHING, name: object.metadata.name, ...reported(object) };
  const waits = { part: 'application', reason: unseenReason(object) };
  const waiting = readiness.state === 'unseen' ? [waits, ...known.waiting] : known.waiting;
  const migrations = { ...NOTHING.migrations, ...known.migrations };
  const services = known.services.map(completed);
  return {
    ...known,
    migrations,
    services,
    waiting,
    ...state,
    ...defined({ problem }),
    release: releaseOf(object),
  };
}

export function releaseOf({ spec }: AppObject): string {
  return shortDigest(JSON.stringify(spec ?? null));
}

const NOTHING: Omit<Status, 'name'> = {
  url: null,
  state: 'changing',
  services: [],
  database: { topology: 'none', state: 'unknown' },
  migrations: { state: 'none', applied: 0, pending: 0 },
  router: { state: 'unknown' },
  waiting: [],
};

/** Returns the status without the fields that only the App resource has. */
function reported({ status }: AppObject): Partial<Status> {
  const {
    observedGeneration: _,
    observedRecreate: _recreate,
    conditions: _conditions,
    stalledBecause: _stall,
    ...detail
  } = status ?? {};
  return allUnquoted(detail);
}

function completed(service: ServiceStatus): ServiceStatus {
  const instances = service.instances as readonly (Omit<InstanceStatus, 'pid'> & { pid?: number })[];
  return { ...service, instances: instances.map((instance) => ({ pid: null, ...instance })) };
}

function stateOf(
  { state, message }: Readiness,
  { state: known = 'changing' }: Partial<Status>,
): Pick<AppStatus, 'state'> & { problem?: string } {
  if (state === 'ready') return { state: 'ready' };
  if (state === 'stalled') return { state: 'failing', problem: message };
  return { state: known === 'failing' && state === 'waiting' ? 'failing' : 'changing' };
}

function unseenReason({ status }: AppObject): string {
  return Number(status?.['observedGeneration'] ?? 0) === 0
    ? 'no controller has picked it up yet (holdfast doctor checks that one is installed)'
    : 'the controller has not observed the latest change yet';
}

/** Reports `changing` until the status shows that the controller has seen the pending overrides. */
export function withPendingOverrides(
  status: AppStatus,
  object: AppObject,
  pending: PendingOverrides,
): AppStatus {
  const services = status.services.filter((service) => isUnseen(service, pending)).map(({ name }) => name);
  const waits = services.map((part) => ({
    part,
    reason: 'waiting for the controller to pick up the change',
  }));
  if (isUnseenRetry(status, object, pending)) return retried(status);
  if (waits.length === 0) return status;
  return { ...status, state: 'changing', waiting: [...status.waiting, ...waits] };
}

/** Drops the counts that the controller has seen, because autoscaling or another user may change them again. */
export function stillPending({ services }: Status, pending: PendingOverrides): PendingOverrides {
  const counts = Object.entries(pending.counts ?? {}).filter(
    ([service, count]) => !services.some(({ name, wanted }) => name === service && wanted === count),
  );
  return { ...pending, counts: Object.fromEntries(counts) };
}

function isUnseen(
  { name, wanted, held, instances }: ServiceStatus,
  { counts, replaced }: PendingOverrides,
): boolean {
  const count = counts?.[name];
  if (count !== undefined && count !== wanted && held === undefined) return true;
  const old = replaced?.[name] ?? [];
  return instances.some(
    (one) => old.includes(podUidOf(one)) && one.state !== 'leaving' && one.state !== 'dead',
  );
}

/** A run id is the pod's UID and the container's restart count. */
export function podUidOf({ incarnation }: InstanceStatus): string {
  return incarnation.replace(/\/\d+$/, '');
}

function isUnseenRetry({ migrations }: Status, object: AppObject, { heldSince }: PendingOverrides): boolean {
  const { lastTransitionTime: since, reason } = appCondition(object, 'Stalled') ?? {};
  return (
    heldSince !== undefined && (migrations.state === 'held' || reason === 'PodRefused') && since === heldSince
  );
}

function retried(status: AppStatus): AppStatus {
  const { problem: _, ...rest } = status;
  const { problem: _failure, ...migrations } = status.migrations;
  const waits = { part: 'migrations', reason: 'being retried' };
  const waiting = [...status.waiting.filter(({ part }) => part !== 'migrations'), waits];
  return { ...rest, state: 'changing', migrations: { ...migrations, state: 'unknown' }, waiting };
}
