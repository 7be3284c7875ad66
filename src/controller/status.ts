/** The answer to `status`: the whole application in one value. Pure. */
import { hostAndPort } from '../base/host-and-port.ts';
import { defined } from '../base/defined.ts';
import type { App, Service } from '../app/model.ts';
import type {
  BackendObservation,
  DatabaseMember,
  InstanceObservation,
  Observation,
} from '../platform/observation.ts';
import { isCopied, type CopiedTable } from '../routing/hand-over/copied-table.ts';
import { NOBODY, slotCounts, type OwnerTable } from '../routing/owner-table.ts';
import { latestLoss, type Loss, type TableChange } from '../routing/table-history.ts';
import { contractStatus, type ContractStatus } from './contract.ts';
import { WARM } from '../routing/warm-up.ts';
import type { Desired } from './desired.ts';
import { instanceCount } from '../scaling/instance-count.ts';
import type { Waiting } from './phase.ts';
import { speaksNoHandOver } from './phases/sessions.ts';
import { isSettled, type NamedPhasePlan } from './plan.ts';

export interface InstanceStatus {
  readonly id: string;
  readonly state: string;
  readonly pid: number | null;
  readonly address: string;
  readonly incarnation: string;
  /** Milliseconds since the epoch. */
  readonly since: number;
  /** Deaths in a row without a stable life. */
  readonly failures: number;
  readonly failed: boolean;
  /** Share of the users it owns, 0 to 1; stateful services only. */
  readonly share?: number;
  /** While it warms up: the part of its full share that it has, 0 to 1. */
  readonly warm?: number;
  /**
   * Sessions that it has. Of services that hand them over by its own word, as their owner; of others users that the router
   * keeps there, which is counted only for whoever asks.
   */
  readonly sessions?: number;
  /** Users that are still with it while it leaves, and until when (ms since the epoch) they may. */
  readonly pinned?: number;
  readonly leaveBy?: number;
  readonly problem?: string;
  /** The machine that it runs on, where there are several. */
  readonly node?: string;
}

export interface ServiceStatus {
  readonly name: string;
  readonly stateful: boolean;
  readonly wanted: number;
  readonly ready: number;
  readonly epoch?: number;
  /** Of a service that hands sessions over. */
  readonly copies?: CopiesStatus;
  /** The last time that sessions were lost, for a day. */
  readonly lost?: Loss;
  readonly instances: readonly InstanceStatus[];
}

/** What would be lost, or is held up, if an instance ended now. */
export interface CopiesStatus {
  /** Slots without a second owner, and slots whose second owner has not got everything yet. */
  readonly alone: number;
  readonly incomplete: number;
  /** Sessions with a change that the second owner does not have. */
  readonly pending: number;
  /** Instances that do not answer. */
  readonly silent: readonly string[];
}

export interface Status {
  readonly name: string;
  readonly url: string | null;
  readonly state: 'ready' | 'changing' | 'failing';
  readonly services: readonly ServiceStatus[];
  readonly database: {
    readonly topology: string;
    readonly state: string;
    readonly address?: string;
    readonly pid?: number;
    readonly problem?: string;
    /** Of servers that Holdfast runs. */
    readonly members?: readonly DatabaseMember[];
  };
  readonly migrations: {
    readonly state: string;
    readonly applied: number;
    readonly pending: number;
    readonly problem?: string;
    /** Of the release in force. */
    readonly contract?: ContractStatus;
  };
  /** Of an application that has one. */
  readonly ledger?: {
    readonly state: string;
    readonly address?: string;
    readonly pid?: number;
    readonly problem?: string;
  };
  readonly router: { readonly state: string; readonly pid?: number; readonly problem?: string };
  readonly waiting: readonly Waiting[];
  /** On a cluster: warnings about pods that are missing or share a node. Absent when there is none. */
  readonly redundancy?: readonly string[];
}

export interface StatusInput {
  readonly desired: Desired;
  readonly observed: Observation;
  readonly phases: readonly NamedPhasePlan[];
  readonly tables: Readonly<Record<string, OwnerTable>>;
  /** Returns the changes of a service's owner table, newest first. */
  readonly history: (service: string) => readonly TableChange[];
  /** A step is in progress. */
  readonly atWork: boolean;
}

export function statusOf(input: StatusInput): Status {
  const { desired, observed, phases, atWork } = input;
  const { app } = desired.wanted;
  const { database, migrations, router } = observed;
  const waiting = phases.flatMap((phase) => phase.waiting);
  const { inForce } = desired;
  const names = new Set([...(inForce?.app.services ?? []), ...app.services].map((s) => s.name));
  return {
    name: app.name,
    url: router.url ?? null,
    state: isSettled(phases) && !atWork ? 'ready' : hasFailed(input) ? 'failing' : 'changing',
    services: [...names].map((name) => serviceStatus(name, input)),
    database: {
      topology: app.database?.topology ?? 'none',
      ...given(database, ['state', 'address', 'pid', 'problem', 'members']),
    },
    migrations: {
      ...given(migrations, ['state', 'applied', 'pending', 'problem']),
      ...defined({ contract: contractStatus(input) }),
    },
    ...(observed.ledger === undefined
      ? {}
      : { ledger: given(observed.ledger, ['state', 'address', 'pid', 'problem']) }),
    router: given(router, ['state', 'pid', 'problem']),
    waiting,
    ...redundancyWarnings(observed),
  };
}

function redundancyWarnings({ redundancy }: Observation): Pick<Status, 'redundancy'> {
  const warnings = [...(redundancy?.degraded ?? []), ...(redundancy?.sharedNodes ?? [])];
  return warnings.length === 0 ? {} : { redundancy: warnings };
}

/** Whether something is wrong that waiting is unlikely to fix. */
function hasFailed(input: StatusInput): boolean {
  const { desired, observed } = input;
  return (
    desired.inForce?.app.services.some((service) => speaksNoHandOver(service, input)) === true ||
    observed.migrations.state === 'held' ||
    observed.database.state === 'failed' ||
    observed.ledger?.state === 'failed' ||
    observed.router.state === 'failed' ||
    observed.instances.some((instance) => instance.state !== 'ready' && failsAsWanted(instance, desired))
  );
}

/**
 * Only a failure of the desired revision counts. A failure of an outdated one is already being fixed by the rollout.
 */
function failsAsWanted({ failed, service, template }: InstanceObservation, { wanted }: Desired): boolean {
  return failed && wanted.templates[service] === template;
}

/** How long a session loss stays in the status, in ms. */
const LOSS_TOLD_FOR = 24 * 3_600_000;

function recentLoss(history: readonly TableChange[], now: number): Loss | undefined {
  const loss = latestLoss(history);
  return loss !== undefined && now - loss.at < LOSS_TOLD_FOR ? loss : undefined;
}

function serviceStatus(name: string, input: StatusInput): ServiceStatus {
  const { desired, observed, tables, history } = input;
  const service = findService(desired.inForce?.app, name) ?? findService(desired.wanted.app, name);
  const instances = observed.instances.filter((instance) => instance.service === name);
  const table = service?.stateful === undefined ? undefined : tables[name];
  return {
    name,
    stateful: service?.stateful !== undefined,
    wanted: service === undefined ? 0 : instanceCount(service, desired.scale),
    ready: instances.filter((instance) => instance.state === 'ready').length,
    ...(table === undefined
      ? {}
      : defined({ epoch: table.epoch, lost: recentLoss(history(name), observed.now) })),
    ...defined({ copies: copiesOf(service, instances, table) }),
    instances: instancesStatus(instances, service, input),
  };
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
        failed: failsAsWanted(instance, desired),
        ...shareOf?.(instance.id),
        ...defined({ sessions: instance.session?.answer?.sessions, pinned }),
      };
    });
}

/**
 * Adds the router's sticky session counts to a status.
 * @param pins the counts by service and instance
 */
export function withPins(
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
    alone: isCopied(table) ? slotsAlone(table) : 0,
    incomplete: sum('incomplete'),
    pending: sum('pending'),
    silent: instances.filter(({ session }) => session?.isSilent === true).map(({ id }) => id),
  };
}

/** Counts from the table, because an instance may not have reported since it received that table. */
function slotsAlone({ slots, seconds }: CopiedTable): number {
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

/** The named properties that have a value. */
function given<T extends object, K extends keyof T>(from: T, keys: readonly K[]): Pick<T, K> {
  return Object.fromEntries(
    keys.flatMap((key) => (from[key] === undefined ? [] : [[key, from[key]]])),
  ) as Pick<T, K>;
}
