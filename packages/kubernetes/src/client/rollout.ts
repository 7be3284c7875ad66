/** A change to an App that the controller has yet to roll out. */
import type { AppStatus, ReleaseReport } from '@holdfast/engine/status';
import type { AppObject } from '../platform/observe/kinds.ts';
import { ClusterControl } from './app-control.ts';
import { releaseOf, statusOfApp } from './app-status.ts';
import type { ClusterApp } from './connection.ts';
import { readHealthOutput } from './health-output.ts';
import { longestWaitOfSpec } from './longest-wait.ts';

export interface Rollout {
  readonly name: string;
  readonly generation: number;
  /** See `AppStatus.release`. */
  readonly release?: string;
  /** The report of the release before this one. */
  readonly earlierReport?: ReleaseReport | undefined;
  /** How long the App's spec allows the rollout to take, in ms. */
  readonly longest?: number;
  /** The polling interval for `status`, in ms. */
  readonly pace: number;
  /** Returns undefined until the controller has observed this generation, or another release has replaced it. */
  status(): Promise<AppStatus | undefined>;
  /** Returns what the failing health checks have printed, as one paragraph for each service. */
  healthOutput?(status: AppStatus): Promise<string[]>;
}

/** @param object the App as it was written */
export function rolloutOf(app: ClusterApp, object: AppObject): Rollout {
  const { generation = 1 } = object.metadata;
  const control = new ClusterControl(app);
  const release = releaseOf(object);
  return {
    release,
    earlierReport: statusOfApp(object).lastRelease,
    name: app.ref.name,
    generation,
    longest: 1_000 * longestWaitOfSpec(object.spec),
    pace: control.pace,
    healthOutput: (status) => readHealthOutput(app, status),
    async status() {
      const observed = await control.observe();
      return observed.generation < generation && observed.status.release === release
        ? undefined
        : observed.status;
    },
  };
}
