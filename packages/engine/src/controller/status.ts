/** Computes an application's status from the desired state, an observation and the plan. Pure. */
import { restoreAdvice } from '@holdfast/backup/status';
import { defined } from '@holdfast/base';
import { hostAndPort } from '@holdfast/base/network';
import { isDataLost } from '@holdfast/mariadb-ha/status';
import { isReplicated, type ReplicatedTable } from '@holdfast/router/handoff';
import {
  latestLoss,
  NOBODY,
  slotCounts,
  WARM,
  type LostSessions,
  type OwnerTable,
  type TableChange,
} from '@holdfast/router/tables';
import { volumesWithoutBackup, type App, type Service } from '@holdfast/spec';
import { COMPONENT_NAMES, isFailedState } from '../platform/components.ts';
import type { BackendObservation, InstanceObservation, Observation } from '../platform/observation.ts';
import {
  COMPONENT_SCHEMAS,
  type ComponentName,
  type CopiesStatus,
  type InstanceStatus,
  type ServiceStatus,
  type Status,
} from '../platform/status.ts';
import { instanceCount } from '../scaling/instance-count.ts';
import { contractStatus } from './contract.ts';
import type { Desired } from './desired.ts';
import { jobStatuses } from './jobs.ts';
import type { PhaseInput } from './phase.ts';
import { lacksHandoffProtocol } from './phases/sessions.ts';
import { isSettled, type NamedPhasePlan } from './plan.ts';
import { withRouterReport } from './router-status.ts';
import { siteRole } from './site/role.ts';
import { maintenanceStatus } from './maintenance-status.ts';
import { IN_MAINTENANCE, isHeld, servingOf } from '../release/serving.ts';
import { canaryStatus } from './canary/status.ts';

export interface StatusInput extends PhaseInput {
  readonly phases: readonly NamedPhasePlan[];
  /** Returns the changes of a service's owner table, newest first. */
  readonly history: (service: string) => readonly TableChange[];
  readonly lastRelease?: Status['lastRelease'] | undefined;
  /** A step is in progress. */
  readonly atWork: boolean;
}

export function statusOf(input: StatusInput): Status {
  const { desired, observed, phases } = input;
  const { app } = desired.latest;

  const waiting = phases
    .flatMap((phase) => phase.waiting)
    .map((wait) => ({ ...wait, reason: withRestoreAdvice(wait.reason, observed) }));
  const { active } = desired;
  const names = new Set([...(active?.app.services ?? []), ...app.services].map((s) => s.name));
  const status = {
    name: app.name,
    url: observed.router.url ?? null,
    state: stateOf(input),
    services: [...names].map((name) => serviceStatus(name, input)),
    ...defined({
      idle: servingOf(desired).idle?.reason,
      maintenance: maintenanceStatus(input),
      lastRelease: input.lastRelease,
      jobs: jobStatuses(input),
      refusedPods: observed.refusedPods?.map(({ part, reason }) => ({ part, reason })),
      unresponsive: observed.unresponsive,
      acknowledge: app.acknowledge,
      volumesWithoutBackup: volumesWithoutBackup(app),
      volumeProblem: observed.database.volumeProblem ?? observed.volumeProblem,
    }),
    ...componentStatuses(input),
    waiting,
    ...redundancyWarnings(observed),
    ...defined({ silentNodes: observed.redundancy?.silentNodes }),
  };
  return withRouterReport(status, observed.router.report);
}

/** Copies the fields that each component's schema names from its observation. */
function componentStatuses(input: StatusInput): Pick<Status, ComponentName> {
  const { desired, observed } = input;
  const { problem } = observed.database;
  const { database } = desired.latest.app;
  const facts: { [Name in ComponentName]?: Status[Name] } = {
    ...observed,
    database: {
      ...observed.database,
      ...defined({ problem: problem && withRestoreAdvice(problem, observed) }),
      ...(database?.topology === 'replication' && database.writesAlone && { commitsAlone: true }),
      topology: database?.topology ?? 'none',
    },
    migrations: {
      ...given(observed.migrations, ['state', 'applied', 'pending', 'problem']),
      ...defined({ contract: contractStatus(input) }),
    },
  };
  if (servingOf(desired).idle !== undefined) delete facts.ledger;
  if (siteRole(input) === 'replica') facts.migrations = { state: 'none', applied: 0, pending: 0 };
  const statuses = COMPONENT_NAMES.flatMap((name) => {
    const own: Readonly<Record<string, unknown>> | undefined = facts[name];
    return own === undefined ? [] : [[name, given(own, Object.keys(COMPONENT_SCHEMAS[name].shape))]];
  });
  return Object.fromEntries(statuses) as Pick<Status, ComponentName>;
}

/** The database's servers do not know that there is a backup. Only a cluster has objects. */
function withRestoreAdvice(problem: string, { backup, objects }: Observation): string {
  if (backup === undefined || !isDataLost(problem)) return problem;
  if (backup.site?.role === 'replica')
    return `${problem}\nThis is a replica site, so you can also remove it and set it up again.`;
  return `${problem}\n${restoreAdvice(objects === undefined ? '' : ' --context NAME')}`;
}

function redundancyWarnings({ redundancy }: Observation): Pick<Status, 'redundancy'> {
  const { degraded = [], sharedNodes = [], clusterWarnings = [] } = redundancy ?? {};
  const warnings = [...degraded, ...sharedNodes, ...clusterWarnings];
  return warnings.length === 0 ? {} : { redundancy: warnings };
}

function stateOf(input: StatusInput): Status['state'] {
  if (input.desired.refused !== undefined) return 'failing';
  // A backup process that waits for its disk must not hold up a release.
  const isSilent = input.observed.unresponsive?.some(({ component }) => component !== 'backup') === true;
  if (isSettled(input.phases) && !input.atWork && !isSilent) return 'ready';
  // The status of a release that is about to be rolled back would lack that outcome.
  const goesBack = input.phases.some(({ steps }) => steps.some(({ kind }) => kind === 'roll-back'));
  return hasFailed(input) && !goesBack ? 'failing' : 'changing';
}

/** Whether something is wrong that waiting is unlikely to fix. */
function hasFailed(input: StatusInput): boolean {
  const { desired, observed } = input;
  return (
    desired.active?.app.services.some((service) => lacksHandoffProtocol(service, input)) === true ||
    // The application serves and can be released without its backups.
    COMPONENT_NAMES.some((name) => name !== 'backup' && isFailedState(observed[name]?.state)) ||
    observed.instances.some(
      (instance) => instance.state !== 'ready' && failsAtDesiredRevision(instance, desired),
    )
  );
}

/**
 * Only a failure of the desired revision counts. A failure of an outdated one is already being fixed by the rollout.
 */
function failsAtDesiredRevision(
  { failed, service, template }: InstanceObservation,
  { latest }: Desired,
): boolean {
  return failed && latest.templates[service] === template;
}

/** How long a session loss stays in the status, in ms. */
const LOSS_REPORTED_FOR = 24 * 3_600_000;

function recentLoss(history: readonly TableChange[], now: number): LostSessions | undefined {
  const loss = latestLoss(history);
  return loss !== undefined && now - loss.at < LOSS_REPORTED_FOR ? loss : undefined;
}

function serviceStatus(name: string, input: StatusInput): ServiceStatus {
  const { desired, observed, tables, history } = input;
  const service = findService(desired.active?.app, name) ?? findService(desired.latest.app, name);
  const instances = observed.instances.filter((instance) => instance.service === name);
  const table = service?.stateful === undefined ? undefined : tables[name];
  return {
    name,
    stateful: service?.stateful !== undefined,
    ...(service?.stateful?.affinity === 'preferred' && { sharesSessions: true }),
    ...wantedOf(service, desired),
    ready: instances.filter((instance) => instance.state === 'ready').length,
    ...(table === undefined
      ? {}
      : defined({ epoch: table.epoch, lost: recentLoss(history(name), observed.now) })),
    ...defined({ copies: copiesOf(service, instances, table) }),
    ...canaryStatus(name, input),
    instances: instancesStatus(instances, service, input),
  };
}

function wantedOf(service: Service | undefined, desired: Desired): Pick<ServiceStatus, 'wanted' | 'held'> {
  if (service === undefined || servingOf(desired).idle !== undefined) return { wanted: 0 };
  return isHeld(service, desired)
    ? { wanted: 0, held: IN_MAINTENANCE }
    : { wanted: instanceCount(service, desired.scale) };
}

function instancesStatus(
  instances: readonly InstanceObservation[],
  service: Service | undefined,
  { desired, observed, tables }: StatusInput,
): InstanceStatus[] {
  const table = service?.stateful === undefined ? undefined : tables[service.name];
  const shareOf = service === undefined || table === undefined ? undefined : sharesIn(table, service);
  return instances
    .toSorted((a, b) => a.ordinal - b.ordinal)
    .map((instance) => {
      const backend = observed.router.backends[instance.service];
      const pinned = instance.state === 'leaving' ? usersLeft(instance, backend) : undefined;
      return {
        ...instanceStatus(instance),
        failed: failsAtDesiredRevision(instance, desired),
        ...(instance.template !== desired.latest.templates[instance.service] && { outdated: true }),
        ...shareOf?.(instance.id),
        ...defined({ sessions: instance.session?.answer?.sessions, pinned }),
      };
    });
}

/**
 * Adds the router's sticky session counts to a status.
 * @param pins the counts by service and instance
 */
export function withStickySessions(
  status: Status,
  pins: Readonly<Record<string, Readonly<Record<string, number>>>>,
): Status {
  const services = status.services.map((service) => ({
    ...service,
    instances: service.instances.map((instance) => ({
      ...instance,
      ...defined({ sessions: instance.sessions ?? pins[service.name]?.[instance.id] }),
    })),
  }));
  return { ...status, services };
}

/**
 * Returns the users that remain on an instance. With handoff the instance reports them, and otherwise the router does.
 */
function usersLeft(
  { id, session }: InstanceObservation,
  backend: BackendObservation | undefined,
): number | undefined {
  return session?.answer?.sessions ?? backend?.servers.find(({ name }) => name === id)?.pins;
}

/** Returns a lookup of each instance's share of the slots and, while it warms up, of its progress. */
function sharesIn(
  table: OwnerTable,
  { stateful }: Service,
): (id: string) => Pick<InstanceStatus, 'share' | 'warm'> {
  const counts = slotCounts(table);
  const fullest = Math.max(1, ...counts);
  const warms = stateful?.handoff === false && stateful.warmup > 0;
  return (id) => {
    const own = counts[table.owners.indexOf(id)] ?? 0;
    const warm = Math.round((WARM * own) / fullest) / WARM;
    return { share: own / table.slots.length, ...(warms && own > 0 && warm < 1 ? { warm } : {}) };
  };
}

function copiesOf(
  service: Service | undefined,
  instances: readonly InstanceObservation[],
  table: OwnerTable | undefined,
): CopiesStatus | undefined {
  if (service?.stateful?.handoff !== true) return undefined;
  const sessions = instances.flatMap(({ session }) => session ?? []);
  const sum = (key: 'incomplete' | 'pending'): number =>
    sessions.reduce((total, { answer }) => total + (answer?.[key] ?? 0), 0);
  return {
    alone: isReplicated(table) ? slotsAlone(table) : 0,
    incomplete: sum('incomplete'),
    pending: sum('pending'),
    silent: instances.filter(({ session }) => session?.isSilent === true).map(({ id }) => id),
  };
}

/** The count for each table, so that a reconciliation does not visit the slots of a settled one. */
const aloneByTable = new WeakMap<ReplicatedTable, number>();

/** Counts from the table, because an instance may not have reported since it received that table. */
function slotsAlone(table: ReplicatedTable): number {
  return aloneByTable.getOrInsertComputed(table, () => countAlone(table));
}

function countAlone({ slots, seconds }: ReplicatedTable): number {
  const nobody = NOBODY;
  let count = 0;
  for (let slot = 0; slot < seconds.length; slot += 1)
    if (seconds[slot] === nobody && slots[slot] !== nobody) count += 1;
  return count;
}

function instanceStatus(instance: InstanceObservation): Omit<InstanceStatus, 'failed'> {
  return {
    id: instance.id,
    state: instance.state,
    pid: instance.pid ?? null,
    address: instance.port === 0 ? '' : hostAndPort(instance.host, instance.port),
    ...given(instance, ['incarnation', 'since', 'failures', 'leaveBy', 'problem', 'node']),
  };
}

function findService(app: App | undefined, name: string): App['services'][number] | undefined {
  return app?.services.find((service) => service.name === name);
}

/** Picks the named properties that have a value. */
function given<T extends object, K extends keyof T>(from: T, keys: readonly K[]): Pick<T, K> {
  return Object.fromEntries(
    keys.flatMap((key) => (from[key] === undefined ? [] : [[key, from[key]]])),
  ) as Pick<T, K>;
}
