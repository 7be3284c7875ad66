/**
 * Maintains the database's data record (see data-stamp.ts) on Kubernetes, in a ConfigMap that the pods mount and that
 * lives as long as the data. It is upkeep and not part of a phase, because an App that receives writes would
 * otherwise become unready once a minute. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import { defined, valueAt } from '@holdfast/base';
import type { ControllerState } from '@holdfast/engine/platform';
import { versionOf, type KubeObject } from '@holdfast/kube';
import {
  advanced,
  EXISTED,
  nextStamp,
  parseStamp,
  stampOfLease,
  type DataStamp,
} from '@holdfast/mariadb-ha/server';
import { EVENT_HOLD_FILE, eventHoldOf } from '@holdfast/mariadb-ha/settings';
import { migratedDatabases, type App } from '@holdfast/spec';
import { recordMap } from '../observe/observe-settings.ts';
import type { ClusterUpkeepStep } from '../upkeep.ts';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { RECORD_KEY } from '../objects/database-objects.ts';
import { manifest, ownerOf, type Manifest } from '../objects/manifest.ts';
import { ANNOTATIONS, labelsOf, namesOf } from '../objects/names.ts';
import { isConditionTrue, type AppObject, type Pod } from '../observe/kinds.ts';
import { leaseOf, presentMembers } from '../observe/observe-members.ts';
import { maintenanceOf } from '../state/config-map-state-store.ts';

export interface RecordInput extends AppRef {
  readonly view: ClusterView;
  readonly object: AppObject;
  readonly memory: Pick<ControllerState, 'active' | 'accepted'>;
  /** The stamp that the agent of a single-server database has reported. */
  readonly stamp: DataStamp | undefined;
}

/** These steps come before the phases, so that the record exists before any pod. */
export function recordSteps(input: RecordInput): ClusterUpkeepStep[] {
  const { view, namespace, name } = input;
  const steps: ClusterUpkeepStep[] = [];
  const lease = view.get('ConfigMap', { namespace, name: namesOf(name).database });
  if (lease !== undefined && (leaseOf(view, input)?.epoch ?? 0) > 0 && isDataRemoved(input))
    steps.push({
      kind: 'delete',
      part: 'record',
      object: 'ConfigMap',
      ref: lease.metadata,
      precondition: versionOf(lease),
    });
  const next = recordChange(input);
  if (next === undefined) return steps;
  const kind = next.metadata.resourceVersion === undefined ? 'create' : 'replace';
  return [...steps, { kind, part: 'record', manifest: next }];
}

/**
 * Returns the ConfigMap to write, or undefined if it is up to date. A record of `null` tells the agent that the
 * database is new.
 */
export function recordChange(input: RecordInput): Manifest | undefined {
  const { object, namespace, name } = input;
  const live = recordMap(input.view, input);
  const owner =
    object.metadata.annotations?.[ANNOTATIONS.deleteData] === 'true' ? ownerOf(object) : undefined;
  // The plan writes the dynamic settings into the same ConfigMap.
  const data = defined({
    ...live?.data,
    [RECORD_KEY]: JSON.stringify(desiredRecord(input) ?? null),
    [EVENT_HOLD_FILE]: eventHoldOf(maintenanceOf(object)),
  });
  const about = { namespace, labels: labelsOf(name, 'database'), ...defined({ owner }) };
  const next = manifest('v1 ConfigMap', namesOf(name).record, about, { data });
  if (live === undefined) return next;
  if (isDeepStrictEqual(live.data, data) && ownerUid(live) === owner?.uid) return undefined;
  return { ...next, metadata: { ...next.metadata, ...versionOf(live) } };
}

function desiredRecord(input: RecordInput): DataStamp | undefined {
  if (isDataRemoved(input)) return undefined;
  const known = stampOfMembers(input) ?? advanced(storedRecord(input), input.stamp);
  return known ?? (hasExisted(input) ? EXISTED : undefined);
}

function hasExisted(input: RecordInput): boolean {
  const live = recordMap(input.view, input);
  // A release is accepted once its services are ready, which can be before a new database has its volume.
  if (live?.data?.[RECORD_KEY] === 'null') return wasReady(input);
  return (live === undefined && (leaseOf(input.view, input)?.epoch ?? 0) > 0) || appHadDatabase(input);
}

function storedRecord(input: RecordInput): DataStamp | undefined {
  const live = recordMap(input.view, input);
  // A record that an earlier App owns is being deleted together with that App's data.
  if (live === undefined || ![undefined, input.object.metadata.uid].includes(ownerUid(live)))
    return undefined;
  const record = parseStamp(live.data?.[RECORD_KEY]);
  // Accepting restored data is valid for one start only, even if the controller cannot reach the agent.
  const isUsed = record?.isAccepted === true && isReady(input, `${namesOf(input.name).database}-0`);
  return isUsed ? nextStamp(record, undefined, record.history) : record;
}

/** Only a ready primary has proved that its data is current. */
function stampOfMembers(input: RecordInput): DataStamp | undefined {
  const lease = leaseOf(input.view, input);
  if (lease?.state !== 'active' || lease.primary === null) return undefined;
  const isMember = presentMembers(input.view, input).includes(lease.primary);
  return isMember && isReady(input, lease.primary) ? stampOfLease(lease) : undefined;
}

function isReady({ view, namespace }: RecordInput, name: string): boolean {
  const pod = view.get<Pod>('Pod', { namespace, name });
  return pod !== undefined && isConditionTrue(pod, 'Ready');
}

/**
 * Uses the App's own state as evidence. This covers Apps from a release without records, and Apps whose record was
 * deleted.
 */
function appHadDatabase(input: RecordInput): boolean {
  const { accepted, active } = input.memory;
  if (hasOwnDatabase(accepted) || wasReady(input)) return true;
  // A spec that has just switched from an external database can be active before its own server has run, but in that
  // case a record exists.
  return (
    recordMap(input.view, input) === undefined &&
    hasOwnDatabase(active) &&
    active !== undefined &&
    migratedDatabases(active).length > 0
  );
}

function wasReady({ object }: RecordInput): boolean {
  const reported = (key: string): unknown => valueAt(object.status, 'database', key);
  return reported('state') === 'ready' && reported('topology') !== 'external';
}

/**
 * Returns whether the user has deleted the App, its volumes and its passwords, so that a new App with the same name
 * starts fresh.
 */
function isDataRemoved(input: RecordInput): boolean {
  const { view, namespace, name } = input;
  const ref = { namespace, name: namesOf(name).database };
  const claims = view
    .of('PersistentVolumeClaim', input)
    .filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === 'database');
  const left = [view.get('Secret', ref), view.get('StatefulSet', ref), ...claims];
  const isGone = (one: KubeObject | undefined): boolean =>
    one === undefined || one.metadata.deletionTimestamp !== undefined;
  return left.every(isGone) && !appHadDatabase(input);
}

export function hasOwnDatabase(app: App | undefined): boolean {
  return app?.database !== undefined && app.database.topology !== 'external';
}

function ownerUid({ metadata }: KubeObject): string | undefined {
  return metadata.ownerReferences?.[0]?.uid;
}
