/** Compares an application's desired objects with the live ones, and finds orphans. Pure. */
import type { ObjectObservation } from '@holdfast/engine/platform';
import type { KubeObject } from '@holdfast/kube';
import { ALL_OWNED_KINDS, type AppRef, type ClusterView } from '../cluster-view.ts';
import { PREFLIGHT_COMPONENT } from '../objects/database-preflight.ts';
import { ANNOTATIONS, databaseServers, namesOf, SERVICE_LABEL } from '../objects/names.ts';
import { effectiveObjects, type ClusterResolvedApp } from '../objects/resolved-app.ts';
import type { ReconcileCache } from '../reconcile-cache.ts';
import { claimChanges } from '../volumes/claim-changes.ts';
import { storageIn } from '../volumes/volume-problems.ts';
import { conditionOf, isFinished, isOnUnreachableNode, lostNodes, type Node, type Pod } from './kinds.ts';
import { leaseUpdate, memberToRestart, verdictOf } from './observe-members.ts';
import { neededPreflightJobs, observePreflight } from './observe-preflight.ts';
import { clusterMigrations } from '../objects/migration-sources.ts';
import { refreshAnnotations, settingsChange } from './observe-settings.ts';
import { occupantsOf } from '../objects/recreate.ts';

export interface ObjectsInput extends AppRef {
  readonly view: ClusterView;
  readonly uid: string;
  readonly desired: ClusterResolvedApp;
  readonly active: ClusterResolvedApp;
  readonly computed: ReconcileCache;
}

export function observeObjects(input: ObjectsInput): ObjectObservation[] {
  const { view, namespace, desired, active, computed } = input;
  const objects = effectiveObjects(desired, active);
  const compared = objects.map((object): ObjectObservation => {
    const { manifest, phase, part } = object;
    const { kind, metadata } = manifest;
    const live = view.get(kind as (typeof ALL_OWNED_KINDS)[number], { namespace, name: metadata.name });
    const about = { kind, name: metadata.name, phase, part };
    if (live === undefined) return { ...about, state: 'missing' };
    // A claim is only created here. Most of its fields are immutable, and users may bring their own.
    const difference = kind === 'PersistentVolumeClaim' ? undefined : computed.drift(object, live);
    return difference === undefined
      ? { ...about, state: 'as-wanted' }
      : { ...about, state: 'different', difference };
  });
  const known = new Set(objects.map(({ manifest: { kind, metadata } }) => `${kind} ${metadata.name}`));
  return [
    // A new pod mounts these settings, so they come before the StatefulSet.
    ...settingsOf(input),
    ...compared,
    ...claimsOf(input),
    ...mountsOf(input),
    ...outdatedMembers(input),
    ...lostMigrators(input),
    ...orphans(input, known),
  ];
}

function claimsOf({ view, desired, ...ref }: ObjectsInput): ObjectObservation[] {
  return claimChanges(desired.app, storageIn(view, ref)).map(({ name, part, difference }) => ({
    kind: 'PersistentVolumeClaim',
    name,
    phase: 'database',
    part,
    state: 'different',
    difference,
  }));
}

/** Dynamic settings are published only once they have passed their check. */
function settingsOf(input: ObjectsInput): ObjectObservation[] {
  if (settingsChange(input, input.view, input) === undefined) return [];
  if ((observePreflight(input, new Set())?.state ?? 'passed') !== 'passed') return [];
  const about = {
    kind: 'ConfigMap',
    name: namesOf(input.name).record,
    phase: 'database',
    part: 'database',
  } as const;
  return [{ ...about, state: 'different', difference: 'database.settings has changed' }];
}

/** Finds the database pods that may have mounted an older version of their accounts or settings. */
function mountsOf(input: ObjectsInput): ObjectObservation[] {
  const { view, namespace, desired } = input;
  return databaseServers(desired.app).flatMap(({ pod: name }) => {
    const pod = view.get<Pod>('Pod', { namespace, name });
    if (pod === undefined || conditionOf(pod, 'Ready')?.status !== 'True') return [];
    const stale = Object.keys(refreshAnnotations(pod, view, input));
    if (stale.length === 0) return [];
    const difference = stale.includes(ANNOTATIONS.accounts)
      ? 'its accounts may be older than the Secret'
      : 'its settings may be older than the ConfigMap';
    return [{ kind: 'Pod', name, phase: 'database', part: 'database', state: 'different', difference }];
  });
}

/**
 * Finds a stale lease, a lease that needs a switchover or another list of members, or an outdated pod. With the `OnDelete` strategy, Kubernetes
 * leaves replacing pods to the controller.
 */
function outdatedMembers({ view, desired, ...ref }: ObjectsInput): ObjectObservation[] {
  const about = { phase: 'database', part: 'database', state: 'orphaned' } as const;
  const lease = { ...about, kind: 'ConfigMap', name: namesOf(ref.name).database };
  const { isOutdated, successor } = verdictOf(desired.app, view, ref);
  if (isOutdated) return [lease];
  if (successor !== undefined)
    return [{ ...lease, state: 'different', difference: `${successor} is to become the primary` }];
  const change = leaseUpdate(desired.app, view, ref);
  if (change?.migrating !== undefined) {
    const difference = `the migration command has ${change.migrating ? 'started' : 'ended'}`;
    return [{ ...lease, state: 'different', difference }];
  }
  if (change !== undefined) return [{ ...lease, state: 'different', difference: 'the members have changed' }];
  const next = memberToRestart(desired.app, view, ref);
  return next === undefined ? [] : [{ ...about, kind: 'Pod', name: next }];
}

/**
 * Finds terminating migration pods on unreachable nodes, which their Job would wait for forever. If one is still
 * running, the migration lock in the database makes the next one wait.
 */
function lostMigrators({ view, namespace, name }: ObjectsInput): ObjectObservation[] {
  const silent = lostNodes(view.all<Node>('Node'));
  return view
    .of<Pod>('Pod', { namespace, name })
    .filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === 'migrations')
    .filter(({ metadata }) => metadata.deletionTimestamp !== undefined)
    .filter(
      (pod) => isOnUnreachableNode(pod, silent) && !['Failed', 'Succeeded'].includes(pod.status?.phase ?? ''),
    )
    .map(({ metadata }) => ({
      kind: 'Pod',
      name: metadata.name,
      phase: 'database',
      part: 'migrations',
      state: 'orphaned',
    }));
}

/** Finds the objects that this App owns but no longer needs. A running Job is allowed to finish. */
function orphans(input: ObjectsInput, known: ReadonlySet<string>): ObjectObservation[] {
  const { view, namespace, name, uid, desired, active } = input;
  const trials = neededPreflightJobs(input).map(({ metadata }) => metadata.name);
  const names = namesOf(name);
  const jobs = [desired, active]
    .flatMap(({ app }) => clusterMigrations(app))
    .flatMap(({ set }) => [names.migration(set), names.contract(set)]);
  const tables = active.app.services.filter((s) => s.stateful !== undefined).map((s) => names.owners(s.name));
  const kept = new Set(
    [names.memory, names.database, names.record, ...tables].map((map) => `ConfigMap ${map}`),
  );
  const isKept = (object: KubeObject): boolean => {
    if (object.kind === 'Job' && object.metadata.labels?.['app.kubernetes.io/name'] === PREFLIGHT_COMPONENT)
      return trials.includes(object.metadata.name);
    // Unused RBAC objects are harmless, and are deleted with the App.
    if (['ServiceAccount', 'Role', 'RoleBinding'].includes(object.kind ?? '')) return true;
    if (object.kind === 'Job') return jobs.includes(object.metadata.name) || !isFinished(object);
    const key = `${object.kind} ${object.metadata.name}`;
    return known.has(key) || kept.has(key);
  };
  const exclusive = occupantsOf(active, view, input);
  const isInTheWay = (kind: string, labels: Readonly<Record<string, string>> = {}): boolean =>
    ['Deployment', 'StatefulSet'].includes(kind) && Object.hasOwn(exclusive, labels[SERVICE_LABEL] ?? '');
  return ALL_OWNED_KINDS.flatMap((kind) => view.of(kind, { namespace, name }))
    .filter(
      (object) => isOwned(object, uid) && object.metadata.deletionTimestamp === undefined && !isKept(object),
    )
    .map(({ kind, metadata }) => ({
      kind,
      name: metadata.name,
      phase: 'services',
      part: metadata.labels?.['app.kubernetes.io/name'] ?? 'application',
      state: 'orphaned',
      ...(isInTheWay(kind, metadata.labels) && { isInTheWay: true }),
    }));
}

/**
 * Matches only objects that the controller created. Migration files that were deployed with the App have no controller
 * reference to it.
 */
function isOwned({ metadata }: KubeObject, uid: string): boolean {
  return metadata.ownerReferences?.some((owner) => owner.uid === uid && owner.controller === true) ?? false;
}
