/** Decides whether a database change must wait for a preflight Job, and observes that Job. Pure. */
import { defined } from '../../../base/defined.ts';
import { hasSeveralServers } from '../../../app/several-servers.ts';
import type { DatabaseTrial } from '../../observation.ts';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { databaseTrial } from '../objects/database-trial.ts';
import type { About, Manifest } from '../objects/manifest.ts';
import { databaseServers, namesOf } from '../objects/names.ts';
import { chosenObject, stamped, type ClusterPrepared } from '../objects/prepared.ts';
import { driftOf } from './drift.ts';
import { holds, type Job, type Pod } from './kinds.ts';
import { leaseOf } from './observe-members.ts';
import { neededTableCheck, observeTableCheck } from './observe-table-check.ts';
import { podProblem } from './pod-problem.ts';

export interface TrialInput extends AppRef {
  readonly view: ClusterView;
  readonly wanted: ClusterPrepared;
  readonly inForce: ClusterPrepared;
}

/**
 * Returns the preflight Job, or undefined if none is needed. A server that is down anyway is replaced immediately, and
 * with several servers the first replica serves as the test. For a change to a topology with several servers, the Job
 * checks the tables.
 */
export function trialJob(
  { view, namespace, name, wanted, inForce }: TrialInput,
  owner?: About['owner'],
): Manifest | undefined {
  const set = chosenObject(wanted, inForce, { kind: 'StatefulSet', name: namesOf(name).database });
  const live = view.get('StatefulSet', { namespace, name: namesOf(name).database });
  if (set === undefined || live === undefined) return undefined;
  const works = databaseServers(wanted.app).some(({ pod }) => {
    const found = view.get<Pod>('Pod', { namespace, name: pod });
    return found !== undefined && holds(found, 'Ready');
  });
  if (!works) return undefined;
  const sets = { wanted: set.manifest, live, lease: leaseOf(view, { namespace, name }) };
  const about = { namespace, ...defined({ owner }) };
  if (hasSeveralServers(wanted.app.database)) return neededTableCheck(wanted.app, sets, about);
  const job = databaseTrial(wanted.app, sets, about);
  // Drift is checked last, because it is the slowest check.
  return job !== undefined && driftOf(stamped(set).manifest, live) !== undefined ? job : undefined;
}

export function observeTrial(input: TrialInput, silent: ReadonlySet<string>): DatabaseTrial | undefined {
  const { view, namespace } = input;
  const wanted = trialJob(input);
  if (wanted === undefined) return undefined;
  const { name } = wanted.metadata;
  const job = view.get<Job>('Job', { namespace, name });
  if (job === undefined) return { name, state: 'missing' };
  const pods = view.of<Pod>('Pod', input).filter(({ metadata }) => metadata.labels?.['job-name'] === name);
  if (hasSeveralServers(input.wanted.app.database)) return observeTableCheck(job, pods);
  if (holds(job, 'Complete')) return { name, state: 'passed' };
  const problem = pods.map((pod) => podProblem(pod, silent)?.text).find((text) => text !== undefined);
  return { name, state: 'running', ...defined({ problem }) };
}
