/** Decides whether a database change must wait for preflight Jobs, and observes them. Pure. */
import { defined, EXIT_USER } from '@holdfast/base';
import type { DatabasePreflight } from '@holdfast/engine/platform';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { databasePreflightJob, replacementOf } from '../objects/database-preflight.ts';
import type { ManifestMeta, Manifest } from '../objects/manifest.ts';
import { databaseServers, namesOf } from '../objects/names.ts';
import { effectiveObject, withHashAnnotation, type ClusterResolvedApp } from '../objects/resolved-app.ts';
import { driftOf } from './drift.ts';
import { isConditionTrue, type Job, type Pod } from './kinds.ts';
import { leaseOf } from './observe-members.ts';
import { hasNewSettings } from './observe-settings.ts';
import { neededTableCheck, observeTableCheck } from './observe-table-check.ts';
import { podProblem } from './pod-problem.ts';

export interface PreflightInput extends AppRef {
  readonly view: ClusterView;
  readonly desired: ClusterResolvedApp;
  readonly active: ClusterResolvedApp;
}

interface NeededJobs {
  /** Checks the image and the settings. */
  readonly server?: Manifest | undefined;
  /** Checks the tables, for a change to a topology with several servers. */
  readonly tables?: Manifest | undefined;
  /** A running single server gets another image or more resources. */
  readonly isReplacement?: boolean;
}

function neededJobs(input: PreflightInput, owner?: ManifestMeta['owner']): NeededJobs {
  const { view, namespace, name, desired, active } = input;
  const { database } = desired.app;
  const set = effectiveObject(desired, active, { kind: 'StatefulSet', name: namesOf(name).database });
  if (set === undefined || database === undefined || database.topology === 'external') return {};
  const live = view.get('StatefulSet', { namespace, name: namesOf(name).database });
  const ready = databaseServers(desired.app).flatMap(({ pod }) => {
    const found = view.get<Pod>('Pod', { namespace, name: pod });
    return found !== undefined && isConditionTrue(found, 'Ready') ? [pod] : [];
  });
  const change = {
    desired: set.manifest,
    live,
    ready,
    hasNewSettings: hasNewSettings(input, view, input),
  };
  const about = { namespace, ...defined({ owner }) };
  const server = databasePreflightJob({ ...desired.app, database }, change, about);
  if (live === undefined) return { server };
  // Drift is checked last, because it is the slowest check. Admission may have changed the live image or requests.
  const isAsApplied = (): boolean => driftOf(withHashAnnotation(set, live).manifest, live) === undefined;
  const sets = { desired: set.manifest, live, lease: leaseOf(view, input) };
  return {
    server: server && (change.hasNewSettings || !isAsApplied()) ? server : undefined,
    tables: ready.length === 0 ? undefined : neededTableCheck(desired.app, sets, about, active.app),
    isReplacement: replacementOf(database, change) !== undefined,
  };
}

/** Returns the Jobs that must pass before the database's servers change. */
export function neededPreflightJobs(input: PreflightInput, owner?: ManifestMeta['owner']): Manifest[] {
  const { server, tables } = neededJobs(input, owner);
  return [server, tables].filter((job) => job !== undefined);
}

/**
 * Returns the first Job that has not passed. Once all have, it returns `passed` for the replacement of a single server,
 * which then waits for its turn among the applications, and otherwise undefined.
 */
export function observePreflight(
  input: PreflightInput,
  silent: ReadonlySet<string>,
): DatabasePreflight | undefined {
  const { server, tables, isReplacement } = neededJobs(input);
  const observe = (
    { metadata: { name } }: Manifest,
    judge: (job: Job, pods: readonly Pod[]) => DatabasePreflight | undefined,
  ): DatabasePreflight | undefined => {
    const job = input.view.get<Job>('Job', { namespace: input.namespace, name });
    const pods = input.view
      .of<Pod>('Pod', input)
      .filter(({ metadata }) => metadata.labels?.['job-name'] === name);
    return job === undefined ? { name, state: 'missing' } : judge(job, pods);
  };
  const trial = server && observe(server, (job, pods) => observeTrial(job, pods, silent));
  if (trial !== undefined && (trial.state !== 'passed' || isReplacement === true)) return trial;
  return tables && observe(tables, observeTableCheck);
}

function observeTrial(job: Job, pods: readonly Pod[], silent: ReadonlySet<string>): DatabasePreflight {
  const { name } = job.metadata;
  if (isConditionTrue(job, 'Complete')) return { name, state: 'passed' };
  const exits = pods.map((pod) => pod.status?.containerStatuses?.[0]?.state?.terminated);
  const refusal = exits.find((exit) => exit?.exitCode === EXIT_USER)?.message;
  if (refusal !== undefined)
    return { name, state: 'refused', problem: refusal.trim().replace(/^holdfast: /, '') };
  const problem =
    exits.map((exit) => exit?.message?.trim()).find(Boolean) ??
    pods.map((pod) => podProblem(pod, silent)?.text).find(Boolean);
  return { name, state: 'running', ...defined({ problem }) };
}
