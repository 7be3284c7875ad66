/**
 * What a platform sees of a running application: a plain value, taken at one moment, that planning
 * and `status` work from. All times are milliseconds since the epoch.
 */
import { needsOperator } from '../database/recovery/data-report.ts';
import type { ServerState } from '../database/server/server-state.ts';
import type { ParticipantAnswer } from '../routing/hand-over/participant-client.ts';
import type { Member } from '../protocol/told-table.ts';
import type { LoadSample } from '../scaling/load.ts';

/**
 * - `starting`: runs, has never been ready
 * - `ready`: answers its readiness path
 * - `unready`: was ready once, does not answer now; it may still hold its users' sessions
 * - `leaving`: gets no new users and waits until those it has are gone
 * - `stopping`: has been told to end
 * - `dead`: its process is gone, and with it whatever it held in memory
 */
export type InstanceState = 'starting' | 'ready' | 'unready' | 'leaving' | 'stopping' | 'dead';

export interface InstanceObservation {
  /** Stable name, such as `login-2`. */
  readonly id: string;
  readonly service: string;
  /** Number in the name, at least 1. */
  readonly ordinal: number;
  /** Tells this life of the instance from every other one of the same id. */
  readonly incarnation: string;
  /** Which template it was started from; another one than the wanted makes it outdated. */
  readonly template: string;
  readonly state: InstanceState;
  /** When it entered the state. */
  readonly since: number;
  readonly startedAt: number;
  readonly host: string;
  readonly port: number;
  readonly pid?: number;
  /** While leaving: when it is ended although it still has users. */
  readonly leaveBy?: number;
  /** Deaths in a row without a stable life between them. */
  readonly failures: number;
  /** Its liveness path has failed often enough in a row, or it is of no use for another reason. */
  readonly hung: boolean;
  /** While stopping: it has been told so. */
  readonly signalled: boolean;
  /** It is being ended for a failure of its own, or has failed more than once in a row. */
  readonly failed: boolean;
  /** It waits for a node or its image: what becomes of it is not known yet; on a cluster. */
  readonly waitsForCluster?: true;
  /** Why it last failed, for people. */
  readonly problem?: string;
  /** The machine that it runs on, where there are several. */
  readonly node?: string;
  /** The part of a cluster that may fail as a whole, where it has several. */
  readonly zone?: string;
  /** It counts as dead, and may run all the same: its node does not answer. */
  readonly mayRun?: boolean;
  /** When it could begin, all that comes before it being done; where there is such a thing. */
  readonly initializedAt?: number;
  /** When its last failed start began, while it waits for the next one or is in it; on a cluster. */
  readonly attemptedAt?: number;
  /** Users whose sessions it has, as far as the routers know; known where it matters. */
  readonly users?: number;
  /** Its rank among those that a scale-down takes first; the least goes first. */
  readonly rank?: number;
  /** What it says of its sessions; of services that hand them over. */
  readonly session?: SessionObservation;
}

export interface SessionObservation {
  /** It has not answered for so long that it may not be there. */
  readonly isSilent: boolean;
  /** For how long, if it is; ms. */
  readonly silentFor?: number;
  /** Its last answer, and how a table names it; none yet since it or this controller started. */
  readonly answer?: ParticipantAnswer;
  readonly member?: Member;
}

/** What goes on with a service's sessions. */
export interface HandOverActivity {
  /** Slots are being handed over just now. */
  readonly isBusy: boolean;
  /** A table is being told just now. */
  readonly isPublishing: boolean;
  /** Slots that were too busy to be handed over just now. */
  readonly postponed: readonly number[];
  /** Of whom nothing is left to be seen, and who has not been seen to end either; on a cluster. */
  readonly missing?: readonly Member[];
}

/** A server of the application's own database. */
export interface DatabaseMember extends Pick<ServerState, 'state' | 'problem'> {
  /** Stable name. */
  readonly id: string;
  /** Only the primary takes writes; there is none while another one is chosen. */
  readonly role: 'primary' | 'replica';
  readonly address?: string;
  readonly pid?: number;
  /** Up to where it has the writes, of several servers. */
  readonly gtid?: string;
  /** By how many seconds a replica is behind, where it knows. */
  readonly behind?: number;
  /** What works for now and needs a person's attention, a sentence each. */
  readonly warnings?: readonly string[];
}

/** Whether a server could be started as it is wanted, tried while the one before it runs on; on a cluster. */
export interface DatabaseTrial {
  readonly name: string;
  readonly state: 'missing' | 'running' | 'passed';
  /** Why it does not get on. */
  readonly problem?: string;
}

/** The database as services find it: of several servers that is the primary. */
export interface DatabaseObservation extends Omit<DatabaseMember, 'id' | 'role' | 'state'> {
  readonly state: 'none' | ServerState['state'];
  /** None of a server elsewhere. */
  readonly members?: readonly DatabaseMember[];
  /** Since when it has been ready without interruption; on a cluster, and not of an external one. */
  readonly readySince?: number;
  /** Further processes that have to be started, or started anew; ids. */
  readonly missing?: readonly string[];
  readonly trial?: DatabaseTrial;
  /** Why its servers can't become what the file wants, and what to do; on a cluster. */
  readonly held?: string;
  /** How far several servers are with becoming that; on a cluster. */
  readonly changing?: string;
  /** What is asked of its volumes and can't be had, and what to do; on a cluster. */
  readonly volumeProblem?: string;
  /** What would happen if the primary of several servers failed now; on a cluster. */
  readonly outlook?: { readonly sentence: string; readonly isSafe: boolean };
}

/** The process that numbers the entries of the application's logs. */
export interface LedgerObservation extends Pick<ServerState, 'state' | 'problem'> {
  readonly address?: string;
  readonly pid?: number;
  /** It has worked here before, and made its tables then. */
  readonly hasTables?: boolean;
  /** It runs with other settings than it is to have. */
  readonly isOutdated?: boolean;
}

export function databaseOf(members: readonly DatabaseMember[]): DatabaseObservation {
  return { state: 'unready', ...members.find(({ role }) => role === 'primary'), members };
}

/** What it means for the database that its members cannot choose a primary. @param blocked as the lease says it */
export function blockedDatabase(blocked: string | null | undefined): Partial<DatabaseObservation> {
  if (blocked === null || blocked === undefined) return {};
  return { problem: blocked, state: needsOperator(blocked) ? 'failed' : 'unready' };
}

export interface MigrationsObservation {
  /**
   * `held`: a file was changed, is missing or failed; only the user can go on.
   * `retry`: the database could not be asked; tried again after `retryAt`.
   */
  readonly state: 'none' | 'unknown' | 'running' | 'applied' | 'held' | 'retry';
  /** Identity of the set of files this is about. */
  readonly set?: string;
  readonly applied: number;
  readonly pending: number;
  readonly progress?: string;
  readonly problem?: string;
  readonly retryAt?: number;
  /** What is left of a set that has come into force; not necessarily of the wanted one. */
  readonly contract?: ContractObservation;
}

/** The files of a set that wait until no instance of an older version is left. */
export interface ContractObservation {
  /** Identity of the set. */
  readonly set: string;
  /**
   * `unknown`: whether there are any is found out by trying. `none`: none was pending when the set was brought in.
   * `applied`: nothing of them is pending, whoever has applied them, and whenever.
   * `held` and `retry` as for the set itself.
   */
  readonly state: 'unknown' | 'none' | 'pending' | 'running' | 'applied' | 'held' | 'retry';
  /** Names of the files, as far as they are known. */
  readonly files: readonly string[];
  readonly progress?: string;
  readonly problem?: string;
  readonly retryAt?: number;
}

export interface RoutedServer {
  /** Instance id. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
  /** The router's own checks find it usable. */
  readonly up: boolean;
  readonly draining: boolean;
  /** Requests in flight. */
  readonly requests: number;
  /** Requests since the router knows it, where that is of use. */
  readonly served?: number;
  /** Users pinned to it; only known of stateful services' leaving instances. */
  readonly pins?: number;
}

export interface BackendObservation {
  /** Epoch of the owner table that the router works by; stateful services only. */
  readonly epoch?: number;
  readonly servers: readonly RoutedServer[];
}

export interface RouterObservation {
  /** `failed`: it has ended more than once in a row, and the next start is not due yet. */
  readonly state: 'absent' | 'starting' | 'ready' | 'failed';
  readonly since: number;
  readonly pid?: number;
  /** Which structure (services, routes, listener) the running router was given. */
  readonly structure?: string;
  readonly backends: Readonly<Record<string, BackendObservation>>;
  readonly url?: string;
  readonly problem?: string;
  /** The secret has another certificate than new connections get. */
  readonly hasNewCertificate?: boolean;
  /** Where there are several: what some of them lack to serve users as is published, a sentence each. */
  readonly lacks?: readonly string[];
}

/** An object of a cluster compared with what it should be. */
export interface ObjectObservation {
  readonly kind: string;
  readonly name: string;
  readonly phase: 'database' | 'services' | 'routes';
  /** A service, or one of the fixed parts. */
  readonly part: string;
  /** `orphaned`: nobody wants it any more. */
  readonly state: 'missing' | 'different' | 'as-wanted' | 'orphaned';
  /** Where it differs, as a path of keys. */
  readonly difference?: string;
}

/** How far Kubernetes is with bringing a service to its template. */
export interface RolloutObservation {
  /** `stuck`: none of the wanted instances got ready for as long as one may take. */
  readonly state: 'absent' | 'changing' | 'complete' | 'stuck';
  /** Instances that the cluster was asked for; an autoscaler may have done so. */
  readonly replicas: number;
  readonly problem?: string;
}

/** Whether a service that is scaled by load has the figures for it. */
export interface ScalingObservation {
  /** `blind`: it gets no figures; `unknown`: nobody has tried yet. */
  readonly state: 'active' | 'blind' | 'unknown';
  readonly problem?: string;
}

/** What makes an application that works less able to survive the next failure, a sentence each. */
export interface RedundancyObservation {
  /** Parts of Holdfast that have fewer ready pods than desired. */
  readonly degraded: readonly string[];
  /** Pods that share a node although another one is free; undefined on a cluster with one node. */
  readonly sharedNodes?: readonly string[] | undefined;
}

export interface Observation {
  readonly now: number;
  readonly database: DatabaseObservation;
  readonly migrations: MigrationsObservation;
  /** None where there is no such process. */
  readonly ledger?: LedgerObservation;
  readonly instances: readonly InstanceObservation[];
  readonly router: RouterObservation;
  /** On a machine: how many there are for everything that runs. */
  readonly processors?: number;
  /** The newest look at the load, where Holdfast has the number of instances follow it. */
  readonly load?: LoadSample;
  /** Of services that hand sessions over. */
  readonly handOvers?: Readonly<Record<string, HandOverActivity>>;
  /** On a cluster: the objects that the application consists of, and its rollouts by service. */
  readonly objects?: readonly ObjectObservation[];
  readonly rollouts?: Readonly<Record<string, RolloutObservation>>;
  /** On a cluster. */
  readonly redundancy?: RedundancyObservation;
  /** On a cluster: of the services that are scaled by load. */
  readonly scaling?: Readonly<Record<string, ScalingObservation>>;
}
