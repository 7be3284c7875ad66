/** Whether a topology change has to wait for the check of the tables, and what the check has found. Pure. */
import { defined } from '@holdfast/base';
import type { DatabasePreflight } from '@holdfast/engine/platform';
import type { KubeObject } from '@holdfast/kube';
import { topologyOf, type DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { App } from '@holdfast/spec';
import { containerOf } from '../objects/database-preflight.ts';
import type { ManifestMeta, Manifest } from '../objects/manifest.ts';
import { tableCheckJob } from '../objects/table-check-job.ts';
import { isConditionTrue, type Job, type Pod } from './kinds.ts';
import { podProblem } from './pod-problem.ts';

interface Servers {
  /** The desired and the live StatefulSet. */
  readonly desired: KubeObject;
  readonly live: KubeObject;
  readonly lease: DatabaseLease | undefined;
}

/**
 * Returns undefined unless the database is changing to a topology with several servers. Reverting a pending change
 * needs no check.
 */
export function neededTableCheck(
  app: App,
  { desired, live, lease }: Servers,
  about: Omit<ManifestMeta, 'labels'>,
  active = app,
): Manifest | undefined {
  const next = containerOf(desired);
  if (!hasSeveralServers(app.database) || next?.image === undefined) return undefined;
  const { topology } = app.database;
  const { env = [] } = containerOf(live) ?? {};
  const variables = new Map(env.map(({ name, value }) => [name, value]));
  const present = [variables.get('HOLDFAST_TOPOLOGY'), lease && topologyOf(lease)];
  if (variables.has('HOLDFAST_MEMBERS') && present.includes(topology)) return undefined;
  // A database that is being added has no tables, and cannot be reached yet.
  const others = (app.database.additional ?? [])
    .map(({ name }) => name)
    .filter((name) => active.database?.additional?.some((one) => one.name === name));
  return tableCheckJob(
    { app, others, topology, image: next.image, imagePullPolicy: next.imagePullPolicy },
    about,
  );
}

/**
 * Returns undefined once the check has passed. Unlike the replacement of a single server, the change does not wait for
 * other applications.
 */
export function observeTableCheck(job: Job, pods: readonly Pod[]): DatabasePreflight | undefined {
  if (isConditionTrue(job, 'Complete')) return undefined;
  const problem = pods
    .map(
      (pod) =>
        pod.status?.containerStatuses?.[0]?.state?.terminated?.message?.trim() ??
        podProblem(pod, new Set())?.text,
    )
    .find(Boolean);
  return { name: job.metadata.name, state: 'running', ...defined({ problem }) };
}
