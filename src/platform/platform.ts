/**
 * The interface between the controller and the platform that an application runs on. The controller decides; a platform
 * only observes and executes steps, and holds no desired state of its own.
 */
import { OperationError, UserError } from '../base/errors.ts';
import type { App, SmokeRequest } from '../app/model.ts';
import type { OwnerTable } from '../routing/owner-table.ts';
import type { TableChange } from '../routing/table-history.ts';
import type { Observation } from './observation.ts';
import type { MachineStep } from './step.ts';
import type { Canaries, RolloutRequests } from '../scaling/canary/canary.ts';
import type { VersionCounters } from '../routing/router/router-state.ts';
import type { SmokeResult } from './smoke-request.ts';
import type { ReplicaSiteRole } from './replica-site-role.ts';

/** An application with everything resolved that depends on the platform. */
export interface ResolvedApp {
  /** On a machine, `asRouted` adds it. */
  readonly replicaSite?: ReplicaSiteRole;
  readonly app: App;
  /** The revision hash of each service. */
  readonly templates: Readonly<Record<string, string>>;
  /** The hash of the migration files. It is absent without migrations. */
  readonly migrationSet?: string;
  /**
   * Whether the controller must hold instances back until the migrations are applied, because they cannot wait by
   * themselves.
   */
  readonly startsAfterMigrations?: boolean;
  /** The version of the last contract migration, on a platform where it is part of the revision hashes. */
  readonly contract?: string;
  /** The hash of the router's structure, which covers the listener, services and routes but not the instances. */
  readonly structure: string;
  /** The canaries that `structure` covers. */
  readonly canaries?: Canaries;
}

/** The controller's access to the routers during a canary. Neither method throws. */
export interface CanaryAccess {
  /** Returns the counters of the routers that respond. */
  counters(): Promise<readonly VersionCounters[]>;
  smoke(request: SmokeRequest): Promise<SmokeResult>;
}

/** The state that the active application keeps when it is resolved again. */
export interface ActiveAppState<P extends ResolvedApp> {
  /** See `ResolvedApp.contract`. */
  readonly contract?: string | undefined;
  /** The previous result of resolving it, if there is one. */
  readonly prepared?: P;
}

export interface Platform<P extends ResolvedApp = ResolvedApp> {
  /**
   * Resolves an application's values and files.
   * @param state given for the active application, which keeps the migrations that were applied instead of reading
   * the current files
   * @throws UserError when something that the file refers to is missing
   */
  prepare(app: App, restarts: Readonly<Record<string, number>>, state?: ActiveAppState<P>): Promise<P>;
  /** Observes the current state of the desired and the active application. */
  observe(desired: P, active: P | undefined): Promise<Observation>;
  /**
   * Executes one step.
   * @throws OperationError when the step fails; the next reconciliation plans again
   */
  apply(step: MachineStep, desired: P, active: P | undefined): Promise<void>;
  canaryAccess?(active: P): CanaryAccess | undefined;
  /** Returns the last published owner table of each service. */
  tables(): Readonly<Record<string, OwnerTable>>;
  /** Returns the id of the instance that this user's sticky session points to, if there is one. */
  pinOf(service: string, key: string): Promise<string | undefined>;
  /** Returns the number of sticky sessions on each instance of a service. */
  pinsOf(service: string): Promise<Readonly<Record<string, number>>>;
  /** Returns the changes to a service's owner table, newest first. */
  history(service: string): readonly TableChange[];
  /** Stops everything in order. Once `hurry` is aborted, it no longer waits for anything. */
  end(progress: (text: string) => void, hurry: AbortSignal): Promise<void>;
  /** Calls `listener` whenever the observation may have changed. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
  /** Releases the platform's resources. The application keeps running. */
  close(): Promise<void>;
}

/** The platform has rejected a step, and a retry cannot succeed until its input changes. */
export class StepRefused extends OperationError {}

/** The resolved application is stale. The step can only succeed after the application is resolved again. */
export class ResolvedAppOutdated extends OperationError {}

/** A user-provided Secret is missing or lacks a key. Creating it fixes this without a change to the spec. */
export class SecretIsMissing extends UserError {}

/** The state that the controller persists across its own restarts. */
export interface ControllerState {
  /** The active application. */
  readonly active?: App;
  /** The active application's `ResolvedApp.contract`. */
  readonly contract?: string;
  /** Kubernetes only: the last known good application, and the reason why the desired one was rolled back. */
  readonly accepted?: App;
  readonly refused?: string;
  /** The migration set whose contract phase has started. */
  readonly contracting?: string;
  readonly replicaSite?: ReplicaSiteRole | undefined;
  readonly canaries?: Canaries;
  /** Kubernetes only: the desired application is an earlier one, to which `rollback` has returned. */
  readonly isRollback?: true;
  readonly rolloutRequests?: RolloutRequests;
  readonly scale: Readonly<Record<string, number>>;
  /** The number of manual restarts of each service, which is part of its revision hash. */
  readonly restarts: Readonly<Record<string, number>>;
}

export interface ControllerStateStore {
  load(): Promise<ControllerState>;
  save(settings: ControllerState): Promise<void>;
}
