/** Observes the roles in a database with several servers, and picks the next server to restart. Pure. */
import { defined, orUndefined } from '@holdfast/base';
import type { DatabaseObservation } from '@holdfast/engine/platform';
import {
  checkResize,
  membersUpdate,
  topologyOf,
  type DatabaseLease,
  type LeaseChange,
  type ResizeDecision,
} from '@holdfast/mariadb-ha/cluster';
import {
  failoverReadiness,
  nextToRestart,
  whyRestartWaits,
  type FailoverReadiness,
} from '@holdfast/mariadb-ha/status';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { App } from '@holdfast/spec';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { leaseIn } from '../database/config-map-lease.ts';
import { MEMBERS_VARIABLE, memberSettings } from '../objects/database-members.ts';
import { ANNOTATIONS, databaseServers, namesOf } from '../objects/names.ts';
import { conditionOf, isConditionTrue, type ConfigMap, type Pod, type StatefulSet } from './kinds.ts';
import { isCommandRunning } from './observe-migrations.ts';
import { podProblem } from './pod-problem.ts';

/**
 * Returns the lease, which may be left over from earlier servers. It is undefined if there have never been several
 * servers.
 */
export function leaseOf(view: ClusterView, { namespace, name }: AppRef): DatabaseLease | undefined {
  const map = view.get<ConfigMap>('ConfigMap', { namespace, name: namesOf(name).database });
  // The members report a corrupt lease themselves.
  return map && orUndefined(() => leaseIn(map));
}

/** New servers note in the lease that they wait for the single one, which is no outage while that keeps running. */
export function leaseInEffect(app: App, view: ClusterView, ref: AppRef): DatabaseLease | undefined {
  return singleWaitsForZones(app, view, ref) ? undefined : leaseOf(view, ref);
}

/**
 * Returns what would happen if the primary failed now. It is undefined unless several servers are desired and their
 * lease exists.
 */
export function failoverReadinessOf(app: App, view: ClusterView, ref: AppRef): FailoverReadiness | undefined {
  const lease = leaseInEffect(app, view, ref);
  if (!hasSeveralServers(app.database) || lease === undefined) return undefined;

  return failoverReadiness(app.database.topology, lease);
}

/** Returns whether the servers may change to the desired topology and count. */
export function verdictOf(app: App, view: ClusterView, ref: AppRef): ResizeDecision {
  const set = setOf(view, ref);
  return checkResize({
    desired: databaseServers(app).map(({ pod }) => pod),
    running: set === undefined ? 'none' : areMembers(set) ? 'members' : 'alone',
    present: presentMembers(view, ref),
    replicas: set?.spec.replicas ?? 0,
    lease: leaseOf(view, ref),
  });
}

/** Returns the pod names of the members of a database with several servers, including terminating ones. */
export function presentMembers(view: ClusterView, ref: AppRef): string[] {
  const set = setOf(view, ref);
  if (set === undefined || !areMembers(set)) return [];
  return view
    .of<Pod>('Pod', ref)
    .filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === 'database')
    .map(({ metadata }) => metadata.name);
}

/** Returns false for several servers, and for a database that does not exist yet. */
export function runsSingleServer(view: ClusterView, ref: AppRef): boolean {
  const set = setOf(view, ref);
  const first = view.get<Pod>('Pod', { ...ref, name: `${namesOf(ref.name).database}-0` });
  return (set !== undefined && !areMembers(set)) || isSingleServer(first);
}

/** Its pod can outlast its StatefulSet, until it is restarted as a member. */
export function isSingleServer(pod: Pod | undefined): boolean {
  return pod !== undefined && pod.metadata.deletionTimestamp === undefined && memberCountIn(pod.spec) === 0;
}

/** Returns the database name that the servers currently use. */
export function databaseNameIn(view: ClusterView, ref: AppRef): string | undefined {
  return variableIn(setOf(view, ref)?.spec.template?.spec, 'HOLDFAST_DATABASE_NAME');
}

function variableIn(spec: Pod['spec'] | undefined, variable: string): string | undefined {
  return spec?.containers?.flatMap(({ env = [] }) => env).find(({ name }) => name === variable)?.value;
}

function setOf(view: ClusterView, { namespace, name }: AppRef): StatefulSet | undefined {
  return view.get<StatefulSet>('StatefulSet', { namespace, name: namesOf(name).database });
}

/** Returns whether the set runs several servers. */
export function areMembers({ spec }: StatefulSet): boolean {
  return spec.updateStrategy?.type === 'OnDelete';
}

const RESTARTING = 'its server is about to restart';

/** Returns what blocks the servers from reaching the desired state, and the progress towards it. */
export function membersChange(
  app: App,
  view: ClusterView,
  ref: AppRef,
): Pick<DatabaseObservation, 'held' | 'changing' | 'waitsForZones'> {
  const { problem: held } = verdictOf(app, view, ref);
  const { set, pods } = membersIn(app, view, ref);
  // Until a former member has run as a single server, its data belongs to a lease that is deleted.
  const isFormerMember = pods.some(({ spec }) => memberCountIn(spec) > 0);
  if (isSingleRestarting(set, pods))
    return isFormerMember ? { held: `database: ${RESTARTING}` } : { changing: RESTARTING };
  if (!hasSeveralServers(app.database)) return defined({ held });
  const { length } = outdatedMembers(set, pods);
  const lease = leaseOf(view, ref);
  if (length > 0)
    return defined({
      held,
      waitsForZones: singleWaitsForZones(app, view, ref),
      changing: placeProblem(set, pods) ?? restartProgress(length, pods.length, lease),
    });
  const { topology } = app.database;
  const isChanging = lease !== undefined && (topologyOf(lease) ?? topology) !== topology;
  return defined({
    held,
    changing: isChanging ? `its servers are about to change to ${topology}` : undefined,
  });
}

/** The pod of a single server stays ready until the StatefulSet controller gets round to replacing it. */
export function isSingleRestarting(set: StatefulSet | undefined, pods: readonly Pod[]): boolean {
  const { updateRevision, observedGeneration } = set?.status ?? {};
  if (set === undefined || areMembers(set)) return false;
  // The set that replaces the members' set has no status at first, while the last member still runs.
  if (updateRevision === undefined) return pods.some(({ spec }) => memberCountIn(spec) > 0);
  const isOld = ({ metadata }: Pod): boolean => metadata.labels?.[REVISION] !== updateRevision;
  return observedGeneration !== set.metadata.generation || pods.some(isOld);
}

function placeProblem(set: StatefulSet | undefined, pods: readonly Pod[]): string | undefined {
  const pending = pods.find((pod) => conditionOf(pod, 'PodScheduled')?.status === 'False');
  if (pending === undefined || !lacksPlace(set, pods)) return undefined;
  return `no server restarts until ${pending.metadata.name} has a node, as database.zones requires: ${podProblem(pending, new Set())?.text}`;
}

function restartProgress(outdated: number, all: number, lease: DatabaseLease | undefined): string {
  const waits = outdated === 1 && lease !== undefined ? whyRestartWaits(lease) : undefined;
  return waits === undefined
    ? `${outdated} of ${all} servers are being restarted, one at a time`
    : `${waits}. See: holdfast database status`;
}

/** Returns the member pod to delete now, which its StatefulSet then recreates. */
export function memberToRestart(app: App, view: ClusterView, ref: AppRef): string | undefined {
  const lease = leaseOf(view, ref);
  if (!hasSeveralServers(app.database) || lease === undefined) return undefined;
  const { set, pods } = membersIn(app, view, ref);
  return memberToReplace(set, pods, lease);
}

interface Members {
  readonly set: StatefulSet | undefined;
  readonly pods: readonly Pod[];
}

function membersIn(app: App, view: ClusterView, ref: AppRef): Members {
  const { namespace } = ref;
  const set = setOf(view, ref);
  const servers = databaseServers(app).map(({ pod }) => view.get<Pod>('Pod', { namespace, name: pod }));
  return { set, pods: servers.filter((pod) => pod !== undefined) };
}

/** The label with which Kubernetes records a pod's StatefulSet revision. */
const REVISION = 'controller-revision-hash';

/** Returns the pods that were created from an older pod template, except those that only lack members. */
function outdatedMembers(set: StatefulSet | undefined, pods: readonly Pod[]): readonly Pod[] {
  const { updateRevision, observedGeneration } = set?.status ?? {};
  // The StatefulSet controller has not seen the new template yet.
  if (updateRevision === undefined || observedGeneration !== set?.metadata.generation) return pods;
  const desired = memberCountIn(set?.spec.template?.spec);
  return pods.filter(
    (pod) =>
      pod.metadata.labels?.[REVISION] !== updateRevision && (startedWith(pod, set) ?? desired) >= desired,
  );
}

/** Returns how many members a pod was started with, or undefined if it differs from the template in any other way. */
function startedWith({ metadata, spec }: Pod, set: StatefulSet | undefined): number | undefined {
  const server = metadata.annotations?.[ANNOTATIONS.server];
  const isSame =
    server !== undefined && server === set?.spec.template?.metadata?.annotations?.[ANNOTATIONS.server];
  return isSame ? memberCountIn(spec) : undefined;
}

function memberCountIn(spec: Pod['spec'] | undefined): number {
  return (JSON.parse(variableIn(spec, MEMBERS_VARIABLE) ?? '[]') as unknown[]).length;
}

/**
 * Returns what the controller has to write to the lease: whether a migration command is running, a switchover away from a removed
 * server, that a change to a single server was taken back, or the list of members.
 */
export function leaseUpdate(app: App, view: ClusterView, ref: AppRef): LeaseChange | undefined {
  const lease = leaseOf(view, ref);
  const migrating = isCommandRunning(view.of<Pod>('Pod', ref));
  if (lease !== undefined && lease.migrating !== migrating) return { migrating };
  const { successor } = verdictOf(app, view, ref);
  if (successor !== undefined) return { wanted: successor };
  const { set, pods } = membersIn(app, view, ref);
  if (!hasSeveralServers(app.database) || lease === undefined) return undefined;
  if (lease.becomesSingle) return { becomesSingle: false };
  // The members must not wait for a server that the StatefulSet has not been asked for yet.
  if (set?.spec.replicas !== app.database.instances) return undefined;
  const running = {
    startedWith: pods.flatMap((pod) => startedWith(pod, set) ?? []),
    hasSurplus: presentMembers(view, ref).length > pods.length,
  };
  return membersUpdate(memberSettings(app), running, lease);
}

/** Returns the outdated pod that is to be replaced next. */
export function memberToReplace(
  set: StatefulSet | undefined,
  pods: readonly Pod[],
  lease: DatabaseLease,
): string | undefined {
  if (set === undefined || isMoving(set, pods)) return undefined;
  const outdated = outdatedMembers(set, pods);
  const known = variableIn(
    pods.find(({ metadata }) => metadata.name === lease.primary)?.spec,
    MEMBERS_VARIABLE,
  );
  const members = pods.map((pod) => ({
    id: pod.metadata.name,
    isReady: isConditionTrue(pod, 'Ready'),
    isOutdated: outdated.includes(pod),
    isNew: known?.includes(JSON.stringify(pod.metadata.name)) === false,
  }));
  const next = nextToRestart(members, lease, pods.length === set.spec.replicas);
  const isNeeded = (pod: Pod): boolean =>
    isConditionTrue(pod, 'Ready') || (isSingleServer(pod) && pod.spec.nodeName !== undefined);
  return pods.some((pod) => pod.metadata.name === next && isNeeded(pod)) && lacksPlace(set, pods)
    ? undefined
    : next;
}

/** With required zones, a pod without a node would take the place of one that restarts, whose disk allows it no other. */
function lacksPlace(set: StatefulSet | undefined, pods: readonly Pod[]): boolean {
  const { replicas = 0, template } = set?.spec ?? {};
  const isRequired = template?.spec.topologySpreadConstraints?.some(
    ({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule',
  );
  return isRequired === true && pods.filter(({ spec }) => spec.nodeName !== undefined).length < replicas;
}

/** Returns whether a single server keeps running, because the servers that are to join it have not all found a zone. */
export function singleWaitsForZones(app: App, view: ClusterView, ref: AppRef): boolean {
  const { set, pods } = membersIn(app, view, ref);
  return lacksPlace(set, pods) && pods.some(isSingleServer);
}

/** Returns true while the StatefulSet controller has not seen the new template, or a pod is already terminating. */
function isMoving({ metadata, status }: StatefulSet, pods: readonly Pod[]): boolean {
  const isLeaving = (pod: Pod): boolean => pod.metadata.deletionTimestamp !== undefined;
  return status?.observedGeneration !== metadata.generation || pods.some(isLeaving);
}
