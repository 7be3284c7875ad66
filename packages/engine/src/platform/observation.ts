/**
 * A snapshot of a running application, as a platform sees it. It is a plain value, and it is the input of planning and
 * of `status`. All times are in ms since the epoch.
 */
import type { BackupStatus } from '@holdfast/backup/status';
import { needsOperator, type ComparisonStatus, type ServerState } from '@holdfast/mariadb-ha/status';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import type { ParticipantState } from '@holdfast/router/handoff';
import type { RouterReport, ServiceVersions } from '@holdfast/router/plan';
import type { Member } from '@holdfast/sessions/protocol';
import type { LoadSample } from '../scaling/load.ts';
import type { JobObservation } from './job-status.ts';
import type { UnresponsiveProcess } from './status.ts';

/**
 * The lifecycle of an instance:
 * - `starting`: it is running and has never been ready
 * - `ready`: it passes its readiness probe
 * - `unready`: it was ready and now fails the probe; it may still hold sessions
 * - `leaving`: it is draining, so it gets no new users and waits for the current ones to go
 * - `stopping`: it has been told to stop
 * - `dead`: its process is gone, along with everything that it held in memory
 */
export type InstanceState = 'starting' | 'ready' | 'unready' | 'leaving' | 'stopping' | 'dead';

export interface InstanceObservation {
  /** A stable name, such as `login-2`. */
  readonly id: string;
  readonly service: string;
  /** The number in the name, at least 1. */
  readonly ordinal: number;
  /** The run id, which differs for every start of an instance with this `id`. */
  readonly incarnation: string;
  /** The revision hash that it was started with. The instance is outdated if this differs from the desired one. */
  readonly template: string;
  readonly state: InstanceState;
  /** When it entered the state. */
  readonly since: number;
  readonly startedAt: number;
  /** The ms of its start that do not count against `health.start`, because it has waited for a CPU or a disk. */
  readonly heldUp?: number;
  readonly host: string;
  readonly port: number;
  readonly pid?: number;
  /** The drain deadline. A draining instance is stopped at this time even if it still has users. */
  readonly leaveBy?: number;
  /** Machine only: the `stop` time of its service when it started, in ms. */
  readonly stopWithin?: number;
  /** The number of consecutive crashes without a stable run in between. */
  readonly failures: number;
  /** Whether it has failed too many liveness probes in a row, or is unusable for another reason. */
  readonly hung: boolean;
  /** Whether a stopping instance has been sent its signal. */
  readonly signalled: boolean;
  /** Whether it is being stopped because it failed, or has crashed more than once in a row. */
  readonly failed: boolean;
  /** Kubernetes only: it is waiting for a node or an image, so it is too early to judge it. */
  readonly waitsForCluster?: true;
  /** A description of its last failure. */
  readonly problem?: string;
  /** Kubernetes only: the node that it runs on. */
  readonly node?: string;
  /** The node's availability zone, if it has one. */
  readonly zone?: string;
  /** Whether its node does not answer. */
  readonly isNodeSilent?: true;
  /** Whether it counts as dead but may still be running, because its node is unreachable. */
  readonly mayRun?: boolean;
  /** Kubernetes only: when it got to run, after any wait for a node, a disk, an image or its init containers. */
  readonly runsSince?: number;
  /**
   * Kubernetes only: when its last failed attempt started. It is set while the instance is waiting for or making
   * another attempt.
   */
  readonly attemptedAt?: number;
  /**
   * The number of users whose sessions it holds, according to the routers. It is only collected when a decision depends
   * on it.
   */
  readonly users?: number;
  /** Its scale-down priority. The instance with the lowest rank is removed first. */
  readonly rank?: number;
  /** The session state that it reports, for a service with handoff. */
  readonly session?: SessionObservation;
}

export interface SessionObservation {
  /** Whether it has been unresponsive for so long that it may be gone. */
  readonly isSilent: boolean;
  /** How long it has been unresponsive, in ms. */
  readonly silentFor?: number;
  /** Its last response, and its entry for an owner table. Both are absent until it has responded to this controller. */
  readonly answer?: ParticipantState;
  readonly member?: Member;
}

/** The handoff work in progress for a service. */
export interface HandoffActivity {
  /** Whether slots are being moved. */
  readonly isBusy: boolean;
  /** Whether a table is being sent to the instances or the router. */
  readonly isPublishing: boolean;
  /** Slots that were recently too busy to move. */
  readonly postponed: readonly number[];
  /** Kubernetes only: table members that have disappeared without being seen to exit, and so may still be running. */
  readonly missing?: readonly Member[];
}

/** One server of a database that Holdfast manages. */
export interface DatabaseMember extends Pick<ServerState, 'state' | 'problem'> {
  /** A stable name. */
  readonly id: string;
  /** Only the primary accepts writes. There is no primary during a failover. */
  readonly role: 'primary' | 'replica';
  readonly address?: string;
  readonly pid?: number;
  /** The server's GTID position, if the database has several servers. */
  readonly gtid?: string;
  /** A replica's lag in seconds, if it is known. */
  readonly behind?: number;
  /** Conditions that are not failures yet but need an operator's attention, one sentence each. */
  readonly warnings?: readonly string[];
}

/**
 * Kubernetes only: the state of the preflight Job, which checks that the desired server can start while the old one
 * keeps running.
 */
export interface DatabasePreflight {
  readonly name: string;
  readonly state: 'missing' | 'running' | 'passed' | 'refused';
  /** Why the Job is not making progress, or has refused the change. */
  readonly problem?: string;
}

/** The hold that keeps a managed database's scheduled events from running during maintenance. */
export interface EventHoldObservation {
  /** The one that the servers have been given. */
  readonly hold: string;
  /** The servers that may still run an event. */
  readonly unconfirmed: readonly string[];
}

/** The database as the services see it. With several servers, the top-level fields describe the primary. */
export interface DatabaseObservation extends Omit<DatabaseMember, 'id' | 'role' | 'state'> {
  readonly state: 'none' | ServerState['state'];
  /** Absent for an external database. */
  readonly members?: readonly DatabaseMember[];
  /** With several servers: whether they have the same data. */
  readonly comparison?: ComparisonStatus;
  /** For a few minutes after a failover: the primary that failed. */
  readonly failedOverFrom?: string;
  /** In ms since the epoch. */
  readonly failedOverAt?: number;
  /** During a switchover: the server that becomes the primary. */
  readonly switchingTo?: string;
  /** Set while the primary commits without a replica's acknowledgement. */
  readonly commitsAlone?: true;
  /** Kubernetes only: since when a managed database has been continuously ready. */
  readonly readySince?: number;
  /** The ids of other database processes that must be started or restarted. */
  readonly missing?: readonly string[];
  /** Machine only: the id of a proxy that has exited, if the database is unready only because of that. */
  readonly lostProxy?: string;
  /** A change of `database.settings` has yet to be passed to the servers. */
  readonly hasNewSettings?: true;
  /** Machine only: the additional databases that the primary has yet to create. On a cluster, Jobs and pods wait by themselves. */
  readonly lacks?: readonly string[];
  /** Machine only: the desired settings at the time of this observation. */
  readonly settings?: DatabaseSettings;
  readonly events?: EventHoldObservation;
  readonly trial?: DatabasePreflight;
  /** Kubernetes only: why the servers cannot change to the desired state, and what to do about it. */
  readonly held?: string;
  /** Kubernetes only: the progress of such a change, with several servers. */
  readonly changing?: string;
  /** Kubernetes only: a single server keeps running until the servers that are to join it have their zones. */
  readonly waitsForZones?: boolean;
  /** Kubernetes only: which requested volume change is impossible, and what to do about it. */
  readonly volumeProblem?: string;
  /** Kubernetes only: the failover readiness, that is, what would happen if the primary failed now. */
  readonly outlook?: { readonly sentence: string; readonly isSafe: boolean };
}

/** The ledger process, which assigns sequence numbers to log entries. */
export interface LedgerObservation extends Pick<ServerState, 'state' | 'problem'> {
  readonly address?: string;
  readonly pid?: number;
  /** Whether it has run before and has created its tables. */
  readonly hasTables?: boolean;
  /** Whether its settings differ from the desired ones. */
  readonly isOutdated?: boolean;
}

export interface BackupObservation extends BackupStatus {
  /** It is absent if the user has keys of their own. */
  readonly keyExported?: boolean;
  /** Kubernetes only: when the services' generated secrets were found missing, and were generated again. */
  readonly secretsLost?: number;
  /** Machine only: what has to happen to the backup process. */
  readonly due?: 'start' | 'stop';
}

export function databaseOf(members: readonly DatabaseMember[]): DatabaseObservation {
  return { state: 'unready', ...members.find(({ role }) => role === 'primary'), members };
}

/**
 * Returns the state of a database whose members cannot elect a primary.
 * @param blocked the reason that is recorded in the lease
 */
export function blockedDatabase(blocked: string | null | undefined): Partial<DatabaseObservation> {
  if (blocked === null || blocked === undefined) return {};
  return { problem: blocked, state: needsOperator(blocked) ? 'failed' : 'unready' };
}

export interface MigrationsObservation {
  /**
   * `held` means that a file was changed, is missing or has failed, and the user must intervene. `retry` means that the
   * database was unreachable, and the next attempt is at `retryAt`.
   */
  readonly state: 'none' | 'unknown' | 'running' | 'applied' | 'held' | 'retry';
  /** The hash of the migration set that this observation describes. */
  readonly set?: string;
  readonly applied: number;
  readonly pending: number;
  readonly progress?: string;
  readonly problem?: string;
  readonly retryAt?: number;
  /** The contract phase of the active set, which may differ from the desired set. */
  readonly contract?: ContractObservation;
}

/** The contract migrations of a set, which wait until no instance of an older version is running. */
export interface ContractObservation {
  /** The hash of the migration set. */
  readonly set: string;
  /**
   * `unknown`: only a run can show whether there are any. `none`: none was pending when the set was applied. `applied`:
   * none is pending now, no matter who applied them or when. `held` and `retry` mean the same as for the set.
   */
  readonly state: 'unknown' | 'none' | 'pending' | 'running' | 'applied' | 'held' | 'retry';
  /** The file names, if they are known. */
  readonly files: readonly string[];
  readonly progress?: string;
  readonly problem?: string;
  readonly retryAt?: number;
}

export interface RoutedServer {
  /** The instance id. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** Whether it passes the router's own health checks. */
  readonly up: boolean;
  readonly draining: boolean;
  /** The number of requests in flight. */
  readonly requests: number;
  /** The number of requests since it was added to the router. It is only collected for autoscaling. */
  readonly served?: number;
  /** The number of sticky sessions on it. It is only collected for draining instances of stateful services. */
  readonly pins?: number;
}

export interface BackendObservation {
  /** The epoch of the owner table that the router uses, for a stateful service. */
  readonly epoch?: number;
  readonly servers: readonly RoutedServer[];
}

/** A migration command that has run for this many ms is shown with advice for the case that it hangs. */
export const MAY_HANG_AFTER_MS = 300_000;

/** A pod that Kubernetes does not create. */
export interface RefusedPod {
  readonly part: string;
  readonly reason: string;
  /** Waiting is unlikely to help. It is never set for a service, whose rollout is then stuck. */
  readonly isLasting: boolean;
}

/** What users still have open on one router, from before maintenance. */
export interface OpenToUsers {
  /** How a message names the router. */
  readonly router: string;
  /** The number of requests and connections. It is undefined unless the router has confirmed that it shows the page. */
  readonly open: number | undefined;
}

export interface RouterObservation {
  /** `failed` means that it has exited more than once in a row and is waiting for its next restart. */
  readonly state: 'absent' | 'starting' | 'ready' | 'failed';
  readonly since: number;
  readonly pid?: number;
  /** The hash of the structure (services, routes, listener) that the running router was configured with. */
  readonly structure?: string;
  readonly backends: Readonly<Record<string, BackendObservation>>;
  /** Machine only: the running requests from before a reload, for each instance that drains or has lost its backend. */
  readonly earlierRequests?: Readonly<Record<string, number>>;
  /** Machine only: how many of a draining instance's requests make progress, if it has any and its `stop` time is over. */
  readonly inProgress?: Readonly<Record<string, number>>;
  /** Machine only: the instances that are asked for missing assets. */
  readonly versions?: ServiceVersions;
  /** Only during maintenance. */
  readonly openToUsers?: readonly OpenToUsers[];
  readonly url?: string;
  readonly problem?: string;
  /** Machine only. On Kubernetes, the client asks the routers. */
  readonly report?: RouterReport;
  /** Whether the secret holds a different certificate from the one that the router serves. */
  readonly hasNewCertificate?: boolean;
  /** Machine only: the next host for which an ACME order is due, unless one is running. */
  readonly certificateToOrder?: string;
  /** Machine only: a host without a certificate whose first order has not ended yet. */
  readonly awaitedCertificate?: string;
  /** Kubernetes only: how individual routers lag behind the published configuration, one sentence each. */
  readonly lacks?: readonly string[];
}

/** The result of comparing a Kubernetes object with its desired state. */
export interface ObjectObservation {
  readonly kind: string;
  readonly name: string;
  readonly phase: 'database' | 'services' | 'routes' | 'jobs';
  /** The name of a service or of a built-in component. */
  readonly part: string;
  /** `orphaned` means that the object is no longer desired. */
  readonly state: 'missing' | 'different' | 'as-wanted' | 'orphaned';
  /** An orphaned workload whose pods must stop before those of the desired one can start. */
  readonly isInTheWay?: true;
  /** The path of the first field that differs. */
  readonly difference?: string;
}

/** The progress of a service's Deployment towards its desired revision. */
export interface RolloutObservation {
  /** `stuck` means that no new instance became ready within the time allowed. */
  readonly state: 'absent' | 'changing' | 'complete' | 'stuck';
  /** The Deployment's replica count, which an autoscaler may have set. */
  readonly replicas: number;
  readonly problem?: string;
}

/** Whether a service's autoscaler is receiving metrics. */
export interface ScalingObservation {
  /** `blind` means that it gets no metrics, and `unknown` that it has not tried yet. */
  readonly state: 'active' | 'blind' | 'unknown';
  readonly problem?: string;
}

/** Warnings about a working application that may not survive the next failure, one sentence each. */
export interface RedundancyObservation {
  /** Holdfast components that have fewer ready pods than desired. */
  readonly degraded: readonly string[];
  /** The unreachable nodes that have pods of the application. */
  readonly silentNodes?: readonly string[];
  /** What would make the recovery from a failure slow. */
  readonly clusterWarnings?: readonly string[];
  /** Pods that share a node although another node is free. It is undefined on a single-node cluster. */
  readonly sharedNodes?: readonly string[] | undefined;
}

/** The proxy that gives services stable addresses on a machine. */
export interface ServiceProxyObservation {
  /** `outdated` means that it must be started, reloaded or stopped, and `failed` that it waits for its restart. */
  readonly state: 'ready' | 'outdated' | 'failed';
  readonly problem?: string;
}

export interface Observation {
  readonly now: number;
  readonly database: DatabaseObservation;
  readonly migrations: MigrationsObservation;
  /** Absent if the application has no ledger. */
  readonly ledger?: LedgerObservation;
  /** Absent if the application has no backups. */
  readonly backup?: BackupObservation;
  /** Machine only: why a service of an earlier version than the desired one cannot be started from its folder. */
  readonly lacksCode?: Readonly<Record<'active' | 'accepted', Readonly<Record<string, string>>>>;
  /** Machine only: the services that a restore needs stopped. */
  readonly stopped?: readonly string[];
  /** Kubernetes only: why a service's volume cannot be changed as requested, or which volume has not grown. */
  readonly volumeProblem?: string;
  /** Absent if the application has no scheduled jobs. */
  readonly jobs?: readonly JobObservation[];
  readonly instances: readonly InstanceObservation[];
  readonly router: RouterObservation;
  /** Holdfast's own processes that do not respond. */
  readonly unresponsive?: readonly UnresponsiveProcess[];
  /** Machine only, and absent unless a service has a stable address. */
  readonly serviceProxy?: ServiceProxyObservation;
  /** Machine only: the number of CPUs that all processes share. */
  readonly cpus?: number;
  /** The latest load sample, if Holdfast itself autoscales a service. */
  readonly load?: LoadSample;
  /** The handoff activity of each service with handoff. */
  readonly handOvers?: Readonly<Record<string, HandoffActivity>>;
  /** Kubernetes only: the application's objects, and the rollout of each service. */
  readonly objects?: readonly ObjectObservation[];
  /** Kubernetes only. */
  readonly refusedPods?: readonly RefusedPod[];
  readonly rollouts?: Readonly<Record<string, RolloutObservation>>;
  /** Kubernetes only. */
  readonly redundancy?: RedundancyObservation;
  /** Kubernetes only: the autoscaler state of each service that has one. */
  readonly scaling?: Readonly<Record<string, ScalingObservation>>;
}
