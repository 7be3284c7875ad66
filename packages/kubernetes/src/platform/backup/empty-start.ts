/**
 * Keeps a new database from starting beside a backup of its application. The controller has no access to the store, so the servers
 * are created only after the backup pod has looked. Pure.
 */
import type { StoreSettings } from '@holdfast/backup/options';
import { emptyStartRefusal, NOT_RESTORED_YET, type ArchiveFinding } from '@holdfast/backup/status';
import { parseJson, shortDigest, unknownContextFlags } from '@holdfast/base';
import type { DatabaseObservation } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import type { ClusterView } from '../cluster-view.ts';
import { FINDING_KEY, locationInPod } from '../objects/backup-objects.ts';
import { ANNOTATIONS, databaseServers, namesOf } from '../objects/names.ts';
import type { AppObject, ConfigMap } from '../observe/kinds.ts';
import { observeBackup } from '../observe/observe-backup.ts';

/** `subject` tells a finding from that of a pod with other settings. */
export type PodFinding = { readonly state: 'pending' } | (ArchiveFinding & { readonly subject: string });

export function subjectOf({ to, endpoint, region }: StoreSettings): string {
  return shortDigest(JSON.stringify([to, endpoint, region]));
}

export interface EmptyStartInput {
  readonly view: ClusterView;
  readonly object: AppObject;
  readonly now: number;
}

type Hold = Required<Pick<DatabaseObservation, 'state' | 'problem' | 'held'>>;

/** Returns undefined if the database's servers may be created, or exist. */
export function emptyStartHold(app: App, { view, object, now }: EmptyStartInput): Hold | undefined {
  const { name, namespace = '', annotations } = object.metadata;
  const { backup } = app;
  if (backup === undefined || annotations?.[ANNOTATIONS.hold] === NOT_RESTORED_YET) return undefined;
  // With several sites, a new database stays closed and follows the backup.
  if (backup.site !== undefined || !isNewDatabase(app, view, namespace)) return undefined;
  const map = view.get<ConfigMap>('ConfigMap', { namespace, name: namesOf(name).backup });
  const finding = findingIn(map, subjectOf({ ...backup, to: locationInPod(backup.to) }));
  if (finding === undefined)
    return waitingFor(backup.to, observeBackup(app, view, { namespace, name }, now)?.problem);
  const refusal = emptyStartRefusal(backup.to, finding, unknownContextFlags(namespace));
  return refusal === undefined ? undefined : { state: 'failed', problem: refusal, held: refusal };
}

function waitingFor(to: string, problem: string | undefined): Hold {
  const cause = problem?.startsWith('its pod') === true ? ` (${problem})` : '';
  const reason = `it starts once the backup pod has found no earlier backup in ${to}${cause}`;
  return { state: 'starting', problem: reason, held: reason };
}

/** A database with a volume has its record to guard it, so an existing installation never waits for its store. */
export function isNewDatabase(app: App, view: ClusterView, namespace: string): boolean {
  const servers = databaseServers(app);
  return (
    servers.length > 0 &&
    view.get('StatefulSet', { namespace, name: namesOf(app.name).database }) === undefined &&
    servers.every(({ claim }) => view.get('PersistentVolumeClaim', { namespace, name: claim }) === undefined)
  );
}

function findingIn(map: ConfigMap | undefined, subject: string): ArchiveFinding | undefined {
  const text = map?.data?.[FINDING_KEY];
  if (text === undefined) return undefined;
  const finding = parseJson(text) as PodFinding | undefined;
  return finding?.state !== 'pending' && finding?.subject === subject ? finding : undefined;
}
