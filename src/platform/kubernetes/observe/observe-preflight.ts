/** Decides whether a database change must wait for a preflight Job, and observes that Job. Pure. */
import { defined } from '../../../base/defined.ts';
import { hasSeveralServers } from '../../../app/several-servers.ts';
import type { DatabasePreflight } from '../../observation.ts';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { databasePreflightJob } from '../objects/database-preflight.ts';
import type { ManifestMeta, Manifest } from '../objects/manifest.ts';
import { databaseServers, namesOf } from '../objects/names.ts';
import { effectiveObject, withHashAnnotation, type ClusterResolvedApp } from '../objects/resolved-app.ts';
import { driftOf } from './drift.ts';
import { isConditionTrue, type Job, type Pod } from './kinds.ts';
import { leaseOf } from './observe-members.ts';
import { neededTableCheck, observeTableCheck } from './observe-table-check.ts';
import { podProblem } from './pod-problem.ts';

export interface PreflightInput extends AppRef {
  readonly view: ClusterView;
  readonly wanted: ClusterResolvedApp;
  readonly inForce: ClusterResolvedApp;
}

/**
 * Returns the preflight Job, or undefined if none is needed. A server that is down anyway is replaced immediately, and
 * with several servers the first replica serves as the test. For a change to a topology with several servers, the Job
 * checks the tables.
 */
export function neededPreflightJob(
  { view, namespace, name, wanted, inForce }: PreflightInput,
  owner?: ManifestMeta['owner'],
): Manifest | undefined {
  const set = effectiveObject(wanted, inForce, { kind: 'StatefulSet', name: namesOf(name).database });
  const live = view.get('StatefulSet', { namespace, name: namesOf(name).database });
  if (set === undefined || live === undefined) return undefined;
  const works = databaseServers(wanted.app).some(({ pod }) => {
    const found = view.get<Pod>('Pod', { namespace, name: pod });
    return found !== undefined && isConditionTrue(found, 'Ready');
  });
  if (!works) return undefined;
  const sets = { wanted: set.manifest, live, lease: leaseOf(view, { namespace, name }) };
  const about = { namespace, ...defined({ owner }) };
  if (hasSeveralServers(wanted.app.database)) return neededTableCheck(wanted.app, sets, about);
  const job = databasePreflightJob(wanted.app, sets, about);
  // Drift is checked last, because it is the slowest check.
  return job !== undefined && driftOf(withHashAnnotation(set).manifest, live) !== undefined ? job : undefined;
}

export function observePreflight(
  input: PreflightInput,
  silent: ReadonlySet<string>,
): DatabasePreflight | undefined {
  const { view, namespace } = input;
  const wanted = neededPreflightJob(input);
  if (wanted === undefined) return undefined;
  const { name } = wanted.metadata;
  const job = view.get<Job>('Job', { namespace, name });
  if (job === undefined) return { name, state: 'missing' };
  const pods = view.of<Pod>('Pod', input).filter(({ metadata }) => metadata.labels?.['job-name'] === name);
  if (hasSeveralServers(input.wanted.app.database)) return observeTableCheck(job, pods);
  if (isConditionTrue(job, 'Complete')) return { name, state: 'passed' };
  const problem = pods.map((pod) => podProblem(pod, silent)?.text).find((text) => text !== undefined);
  return { name, state: 'running', ...defined({ problem }) };
}
