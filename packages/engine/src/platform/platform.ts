/**
 * The interface between the controller and the platform that an application runs on. The controller decides; a platform
 * only observes and executes steps, and holds no desired state of its own.
 */
import { OperationError, UserError } from '@holdfast/base';
import type { TrafficTotals, VersionCounters } from '@holdfast/router/plan';
import type { OwnerTable, TableChange } from '@holdfast/router/tables';
import type { App, Service, SmokeRequest } from '@holdfast/spec';
import type { Observation } from './observation.ts';
import type { MachineStep } from './step.ts';
import type { SmokeResult } from './smoke-request.ts';
import type { RecreateRequests } from '../release/recreation.ts';
import type { Serving } from '../release/serving.ts';
import type { ReleaseState, Version } from '../release/state.ts';
import type { RolloutRequests } from '../scaling/rollout-request.ts';

/** An application with everything resolved that depends on the platform. */
export interface ResolvedApp extends Version {
  /**
   * Whether the controller must hold instances back until the migrations are applied, because they cannot wait by
   * themselves.
   */
  readonly startsAfterMigrations?: boolean;
  /** The hash of the router's structure, which covers the listener, services and routes but not the instances. */
  readonly structure: string;
  /** Where traffic goes, which `structure` covers. On a machine, `withServing` adds it. */
  readonly serving?: Serving;
}

/** What the controller uses to compare two versions through the routers. No method throws. */
export interface VersionProbes {
  /** Returns the counters of the routers that respond. */
  counters(): Promise<readonly VersionCounters[]>;
  /** Returns the totals of the routers that respond. Without it, releases have no report. */
  totals?(): Promise<readonly TrafficTotals[]>;
  smoke(request: SmokeRequest): Promise<SmokeResult>;
}

/** The state that the active application keeps when it is resolved again. */
export interface ActiveAppState<P extends ResolvedApp> {
  /** See `ResolvedApp.contract`. */
  readonly contract?: string | undefined;
  /** The previous result of resolving it, if there is one. */
  readonly prepared?: P;
}

export interface CodeQuestion {
  readonly service: Service;
  /** The version that the service belongs to, and the desired one. */
  readonly apps: readonly App[];
  /** In ms since the epoch. */
  readonly since: number;
}

export interface Platform<P extends ResolvedApp = ResolvedApp> {
  /**
   * Resolves an application's values and files.
   * @param state given for the active application, which keeps the migrations that were applied instead of reading
   * the current files
   * @throws UserError when something that the file refers to is missing
   */
  prepare(app: App, restarts: Readonly<Record<string, number>>, state?: ActiveAppState<P>): Promise<P>;
  /** Observes the current state of the desired and the active application. Instances of `accepted` keep its health checks. */
  observe(desired: P, active: P | undefined, accepted?: P): Promise<Observation>;
  /**
   * Executes one step.
   * @throws OperationError when the step fails; the next reconciliation plans again
   */
  apply(step: MachineStep, desired: P, active: P | undefined): Promise<void>;
  /** Returns a file of the service's code that has changed, if there is one. It does not throw. */
  changedCode(question: CodeQuestion): Promise<string | undefined>;
  versionProbes?(active: P): VersionProbes | undefined;
  /** Returns the last published owner table of each service. */
  tables(): Readonly<Record<string, OwnerTable>>;
  /** Returns the id of the instance that this user's sticky session points to, if there is one. */
  pinOf(service: string, key: string): Promise<string | undefined>;
  /** Asks an instance with handoff whether it has a user's session. Returns undefined if it does not tell. */
  hasSession(service: string, instance: string, key: string): Promise<boolean | undefined>;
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
export interface ControllerState extends ReleaseState<App> {
  /** The instance counts that `scale` has set, by service. */
  readonly scale: Readonly<Record<string, number>>;
  /** The number of manual restarts of each service, which is part of its revision hash. */
  readonly restarts: Readonly<Record<string, number>>;
  readonly rolloutRequests?: RolloutRequests | undefined;
  readonly recreateRequests?: RecreateRequests | undefined;
  /** Kubernetes only: the desired application is an earlier one, to which `rollback` has returned. */
  readonly isRollback?: true;
  /** Machine only: what identifies the code of each stored version. */
  readonly code?: Readonly<Record<'active' | 'accepted', Pick<Version, 'contract' | 'restarts'>>>;
  /** Machine only: when the instances of each revision had read their code, in ms since the epoch. */
  readonly loadedAt?: Readonly<Record<string, number>> | undefined;
  /** Machine only: the version that was refused, and when. */
  readonly refusal?: { readonly version: string; readonly at: number } | undefined;
}

export interface ControllerStateStore {
  load(): Promise<ControllerState>;
  save(settings: ControllerState): Promise<void>;
}
