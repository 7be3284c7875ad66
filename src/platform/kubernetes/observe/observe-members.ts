/** Which server of a database with several does what, and which one has to be started anew. Pure. */
import { defined } from '../../../base/defined.ts';
import type { App } from '../../../app/model.ts';
import { hasSeveralServers } from '../../../app/several-servers.ts';
import { topologyOf, type Lease } from '../../../database/replication/lease.ts';
import { leaseVerdict, type LeaseVerdict } from '../../../database/replication/lease-verdict.ts';
import { nextToReplace } from '../../../database/replication/next-to-replace.ts';
import { outlook, type Outlook } from '../../../database/replication/outlook.ts';
import type { DatabaseObservation } from '../../observation.ts';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { leaseIn } from '../database/config-map-lease.ts';
import { databaseServers, namesOf } from '../objects/names.ts';
import { holds, type ConfigMap, type Pod, type StatefulSet } from './kinds.ts';

/** Also that of servers which were here before; undefined when there were never several. */
export function leaseOf(view: ClusterView, { namespace, name }: AppRef): Lease | undefined {
  const map = view.get<ConfigMap>('ConfigMap', { namespace, name: namesOf(name).database });
  try {
    return map && leaseIn(map);
  } catch {
    // Damaged by hand: the members say so themselves.
    return undefined;
  }
}

/** What would happen if the primary failed now; undefined unless several servers are wanted and have begun. */
export function outlookOf(app: App, view: ClusterView, ref: AppRef): Outlook | undefined {
  const lease = leaseOf(view, ref);
  if (!hasSeveralServers(app.database) || lease === undefined) return undefined;
  return outlook(app.database.topology, lease);
}

/** Whether the servers may become what the file wants. */
export function verdictOf(app: App, view: ClusterView, ref: AppRef): LeaseVerdict {
  const set = setOf(view, ref);
  return leaseVerdict({
    wanted: databaseServers(app).map(({ pod }) => pod),
    running: set === undefined ? 'none' : areMembers(set) ? 'members' : 'alone',
    present: presentMembers(view, ref),
    replicas: set?.spec.replicas ?? 0,
    lease: leaseOf(view, ref),
  });
}

/** Pods of servers that know each other, those that are ending among them. */
export function presentMembers(view: ClusterView, ref: AppRef): string[] {
  const set = setOf(view, ref);
  if (set === undefined || !areMembers(set)) return [];
  return view
    .of<Pod>('Pod', ref)
    .filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === 'database')
    .map(({ metadata }) => metadata.name);
}

/** The name of the database that the servers have now. */
export function databaseNameIn(view: ClusterView, ref: AppRef): string | undefined {
  return variableIn(setOf(view, ref)?.spec.template?.spec, 'HOLDFAST_DATABASE_NAME');
}

function variableIn(spec: Pod['spec'] | undefined, variable: string): string | undefined {
  return spec?.containers?.flatMap(({ env = [] }) => env).find(({ name }) => name === variable)?.value;
}

function setOf(view: ClusterView, { namespace, name }: AppRef): StatefulSet | undefined {
  return view.get<StatefulSet>('StatefulSet', { namespace, name: namesOf(name).database });
}

function areMembers({ spec }: StatefulSet): boolean {
  return spec.updateStrategy?.type === 'OnDelete';
}

/** What keeps the servers from being as the file wants them, and how far they are. */
export function membersChange(
  app: App,
  view: ClusterView,
  ref: AppRef,
): Pick<DatabaseObservation, 'held' | 'changing'> {
  const { problem: held } = verdictOf(app, view, ref);
  if (!hasSeveralServers(app.database)) return defined({ held });
  const { set, pods } = membersIn(app, view, ref);
  const { length } = outdatedMembers(set, pods);
  if (length > 0)
    return defined({
      held,
      changing: `${length} of ${pods.length} servers are started anew, one after the other`,
    });
  const { topology } = app.database;
  const lease = leaseOf(view, ref);
  const isChanging = lease !== undefined && (topologyOf(lease) ?? topology) !== topology;
  return defined({
    held,
    changing: isChanging ? `its servers are about to change to ${topology}` : undefined,
  });
}

/** The pod of a member that is to be ended now; its StatefulSet makes it anew. */
export function memberToEnd(app: App, view: ClusterView, ref: AppRef): string | undefined {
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

/** Kubernetes tells pods of an older template by this label. */
const REVISION = 'controller-revision-hash';

/** Made from an older template than the one that is wanted now. */
function outdatedMembers(set: StatefulSet | undefined, pods: readonly Pod[]): readonly Pod[] {
  const { updateRevision, observedGeneration } = set?.status ?? {};
  // Kubernetes has not looked at the template yet.
  if (updateRevision === undefined || observedGeneration !== set?.metadata.generation) return pods;
  return pods.filter(({ metadata }) => metadata.labels?.[REVISION] !== updateRevision);
}

/** The pod that is to be ended next, since it was made from an older template. */
export function memberToReplace(
  set: StatefulSet | undefined,
  pods: readonly Pod[],
  lease: Lease,
): string | undefined {
  if (set === undefined || isMoving(set, pods)) return undefined;
  const outdated = outdatedMembers(set, pods);
  const known = variableIn(
    pods.find(({ metadata }) => metadata.name === lease.primary)?.spec,
    'HOLDFAST_MEMBERS',
  );
  const members = pods.map((pod) => ({
    id: pod.metadata.name,
    isReady: holds(pod, 'Ready'),
    isOutdated: outdated.includes(pod),
    isNew: known?.includes(JSON.stringify(pod.metadata.name)) === false,
  }));
  return nextToReplace(members, lease, pods.length === set.spec.replicas);
}

/** Kubernetes has not looked at the template yet, or one is on its way already. */
function isMoving({ metadata, status }: StatefulSet, pods: readonly Pod[]): boolean {
  const isLeaving = (pod: Pod): boolean => pod.metadata.deletionTimestamp !== undefined;
  return status?.observedGeneration !== metadata.generation || pods.some(isLeaving);
}
