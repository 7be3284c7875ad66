/** Converts the backup pod and its report into an observation. Pure. */
import { observedBackup, POD_IS_WAITING } from '@holdfast/backup/status';
import { defined, shortDigest } from '@holdfast/base';
import type { BackupObservation } from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { REPORT_KEY, SECRETS_LOST_KEY } from '../objects/backup-objects.ts';
import { ANNOTATIONS, namesOf } from '../objects/names.ts';
import { time, type ConfigMap, type Deployment, type Pod, type Secret } from './kinds.ts';
import { heldVolume } from './lost-node.ts';
import { podProblem } from './pod-problem.ts';

/** How long a pod may wait for a node, a volume or its image before that counts as a failure, in ms. */
const START_TIMEOUT = 45_000;
/** How long lost secrets stay in the status, in ms. */
const LOSS_REPORTED_FOR = 24 * 3_600_000;

export function observeBackup(
  { backup }: App,
  view: ClusterView,
  ref: AppRef,
  now: number,
): BackupObservation | undefined {
  if (backup === undefined) return undefined;
  const map = view.get<ConfigMap>('ConfigMap', { ...ref, name: namesOf(ref.name).backup });
  const pods = view
    .of<Pod>('Pod', ref)
    .filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === 'backup');
  const pod = pods.find(({ metadata }) => metadata.deletionTimestamp === undefined);
  const createdAt = time((pod ?? map)?.metadata.creationTimestamp);
  const facts = {
    to: backup.to,
    startedAt: createdAt,
    problem: problemOf(pod, now - (createdAt ?? now), heldVolume(pods, view)),
    isGone: pod === undefined,
  };
  // A pod that is about to be replaced says nothing about the new settings.
  const observed = isOutdated(pod, view, ref)
    ? { state: 'starting', to: backup.to }
    : observedBackup(map?.data?.[REPORT_KEY], facts, now);
  const secret = view.get<Secret>('Secret', { ...ref, name: namesOf(ref.name).backup });
  const keyExported = secret === undefined || backup.encrypt.length > 0 ? undefined : isKeyExported(secret);
  return { ...observed, ...defined({ keyExported, secretsLost: secretsLostAt(map, now) }) };
}

function isOutdated(pod: Pod | undefined, view: ClusterView, ref: AppRef): boolean {
  if (pod === undefined) return false;
  const { metadata, status } =
    view.get<Deployment>('Deployment', { ...ref, name: namesOf(ref.name).backup }) ?? {};
  const { observedGeneration = 0, replicas = 0, updatedReplicas = 0 } = status ?? {};
  return observedGeneration < (metadata?.generation ?? 0) || updatedReplicas < replicas;
}

/** The warning ends by itself, because deleting the Secret is also the way to get new values. */
export function secretsLostAt(map: ConfigMap | undefined, now: number): number | undefined {
  const at = Number(map?.data?.[SECRETS_LOST_KEY]);
  return now - at < LOSS_REPORTED_FOR ? at : undefined;
}

/** The annotation names its key, so a new key has to be exported again. */
export function exportMark({ data }: Secret): string {
  return shortDigest(data?.['key'] ?? '');
}

export function isKeyExported(secret: Secret): boolean {
  return secret.metadata.annotations?.[ANNOTATIONS.keyExported] === exportMark(secret);
}

function problemOf(pod: Pod | undefined, age: number, held: string | undefined): string | undefined {
  if (held !== undefined) return held;
  const problem = pod && podProblem(pod, new Set());
  if (problem?.failed === true) return `its pod: ${problem.text}`;
  return problem !== undefined && age > START_TIMEOUT ? `${POD_IS_WAITING}: ${problem.text}` : undefined;
}
