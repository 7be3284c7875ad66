/** Converts the pod of a database server into an observation. Pure. */
import { defined } from '@holdfast/base';
import type { DatabaseMember } from '@holdfast/engine/platform';
import { mismatchProblem } from '@holdfast/mariadb-ha/server';
import type { AgentReport } from '../database/single-agents.ts';
import {
  conditionOf,
  isConditionTrue,
  isOnUnreachableNode,
  time,
  type Condition,
  type PersistentVolumeClaim,
  type Pod,
} from './kinds.ts';
import { notMoved } from './lost-node.ts';
import { podProblem } from './pod-problem.ts';

const CLOCK_TOLERANCE_MS = 60_000;

export interface DatabasePodInput {
  /** The pod's name. */
  readonly id: string;
  readonly role: DatabaseMember['role'];
  /** The host name and port. */
  readonly address: string;
  readonly pod: Pod | undefined;
  readonly claim: PersistentVolumeClaim | undefined;
  /** The names of unreachable nodes. */
  readonly silent: ReadonlySet<string>;
  /** Whether the cluster has a default storage class. */
  readonly hasDefaultStorage: boolean;
  /** The latest report from the agent of a single-server database. */
  readonly agent?: AgentReport | undefined;
}

export function observeDatabase(input: DatabasePodInput): DatabaseMember {
  const { id, role, address, pod, silent } = input;
  const about = { id, role, address };
  if (pod === undefined) return { ...about, state: 'starting' };
  const isLeaving = pod.metadata.deletionTimestamp !== undefined;
  if (isOnUnreachableNode(pod, silent)) return { ...about, state: 'unready', problem: lost(pod, isLeaving) };
  if (!isLeaving && isConditionTrue(pod, 'Ready')) return { ...about, state: 'ready' };
  return { ...about, ...notReady(pod, input) };
}

function notReady(pod: Pod, input: DatabasePodInput): Pick<DatabaseMember, 'state' | 'problem'> {
  const { mismatch, problem } = input.agent ?? {};
  if (mismatch !== undefined) return { state: 'failed', problem: mismatchProblem(input.id, mismatch) };
  const { text = problem, failed = false } = podProblem(pod, input.silent) ?? {};
  const state = failed ? 'failed' : hasStarted(pod) ? 'unready' : 'starting';
  return { state, ...defined({ problem: noStorage(input) ?? terminating(pod) ?? text }) };
}

function terminating({ metadata: { name, deletionTimestamp, finalizers = [] } }: Pod): string | undefined {
  if (deletionTimestamp === undefined) return undefined;
  const held = finalizers.length === 0 ? '' : `, and is held by the finalizer ${finalizers.join(', ')}`;
  return `pod ${name} is terminating${held}`;
}

/**
 * Returns since when a ready database has been ready. Both sources survive a controller restart: the pod records
 * restarts that no controller saw, and the App's condition records times when the pods were ready but none was the
 * primary.
 * @param reported the App's `DatabaseReady` condition
 */
export function readySince(primary: Pod | undefined, reported: Condition | undefined, now: number): number {
  if (reported?.status === 'False') return now;
  const conditions = [primary && conditionOf(primary, 'Ready'), reported];
  const times = conditions.map((condition) => time(condition?.lastTransitionTime) ?? 0);
  // A time from a clock that was far ahead would keep a failed release from ever reaching its deadline.
  return Math.max(0, ...times.filter((at) => at < now + CLOCK_TOLERANCE_MS));
}

function hasStarted(pod: Pod): boolean {
  return pod.status?.containerStatuses?.[0]?.started === true;
}

function lost({ spec: { nodeName = '' } }: Pod, isLeaving: boolean): string {
  return isLeaving
    ? notMoved('The database is not moved while it may still run there', nodeName)
    : `node ${nodeName} does not answer`;
}

function noStorage({ claim, hasDefaultStorage }: DatabasePodInput): string | undefined {
  if (claim?.status?.phase !== 'Pending' || hasDefaultStorage) return undefined;
  return (
    'its volume is not provisioned: this cluster has no default storage class. ' +
    'Name one: database.storageClass (kubectl get storageclass)'
  );
}
