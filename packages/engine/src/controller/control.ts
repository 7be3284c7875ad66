/** The operations that a running application's controller offers, on both platforms. */
import type { MetricsReport } from '@holdfast/base/metrics';
import type { ExplainRequest, Explanation } from '@holdfast/router/tables';
import type { History } from '../platform/history.ts';
import type { NotifyTest, Status } from '../platform/status.ts';
import type { NamedPhasePlan } from './plan.ts';
import type { RolloutRequests } from '../scaling/rollout-request.ts';

/** A status as a client reports it. */
export interface AppStatus extends Status {
  /** What a person must fix: a rollback, or on a cluster whatever the `Stalled` condition says. */
  readonly problem?: string;
  /** Identifies the desired version. */
  readonly release?: string;
}

/** `full` adds figures that are expensive to collect, such as the number of sticky sessions per instance. */
export type Detail = 'brief' | 'full';

/** A change resolves with the first status that reflects it. A status is undefined while the controller is starting. */
export interface ApplicationControl {
  /** The polling interval that suits this platform, in ms. */
  readonly pace: number;
  status(detail?: Detail): Promise<AppStatus | undefined>;
  /** Explains which instance owns a user, and why. */
  explain(question: ExplainRequest): Promise<Explanation>;
  /** Sets instance counts, by service. */
  scale(counts: Readonly<Record<string, number>>): Promise<AppStatus | undefined>;
  /**
   * Replaces every instance of a service.
   * @param isRelease on a machine the code may have changed, so a service with `rollout` gets a canary
   * @param recreates the old instances stop before the new ones start, and there is no canary
   */
  restart(service: string, isRelease?: boolean, recreates?: boolean): Promise<AppStatus | undefined>;
  /** Promotes or aborts canaries, by service. */
  steerRollouts(requests: RolloutRequests): Promise<unknown>;
  /** Requests maintenance, or its end. The status says when that has taken effect. */
  setMaintenance(isOn: boolean): Promise<unknown>;
  /** Has the controller call the URLs of `notify` once, as it does for a real problem. */
  testNotify(): Promise<NotifyTest>;
  /** Retries migrations that have failed. */
  migrate(): Promise<AppStatus | undefined>;
}

export interface ApplyOptions {
  /** The release replaces every instance. */
  readonly hasNewCode?: boolean;
  /** Whether failed migrations and a migration command run again. The default is true. */
  readonly retriesMigrations?: boolean;
}

/** Where Prometheus scrapes an application on a machine. */
export interface MetricsEndpoint {
  /** The host and port. */
  readonly address: string;
  /** The file that holds the bearer token. */
  readonly tokenFile: string;
}

/**
 * The further operations on a machine, where the controller reads the file itself. `shell` holds the file's `from`
 * values.
 */
export interface MachineControl extends ApplicationControl {
  /** Reloads the file. */
  apply(shell: Readonly<Record<string, string>>, options?: ApplyOptions): Promise<AppStatus | undefined>;
  /** Returns what `apply` would do now, with or without `--recreate`. */
  preview(shell: Readonly<Record<string, string>>, recreates?: boolean): Promise<readonly NamedPhasePlan[]>;
  /** Returns the traffic and the events of the last hour. */
  history(): Promise<History>;
  /** Starts a manual run of a job, and returns the run's id. */
  runJob(name: string): Promise<string>;
  metrics(): Promise<MetricsReport>;
  /** Opens the address for Prometheus, which then stays open across restarts. */
  serveMetrics(): Promise<MetricsEndpoint>;
  /** Stops the application, and resolves when no process is left. */
  end(): Promise<void>;
}
