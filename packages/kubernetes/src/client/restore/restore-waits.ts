/** What a restore waits for on a cluster. Each wait says what is in its way. */
import { identityOf } from '@holdfast/backup';
import { SETTINGS_VARIABLE } from '@holdfast/backup/options';
import { NOT_REPLACED_YET, NOT_RESTORED_YET } from '@holdfast/backup/status';
import { messageOf, OperationError, pollUntil, UserError, valueAt } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import type { BackupAccess, ShowProgress } from '@holdfast/client/backup';
import { isDataLost } from '@holdfast/mariadb-ha/status';
import { neededSecrets, type App } from '@holdfast/spec';
import type { AppObject, Pod } from '../../platform/observe/kinds.ts';
import { podProblem } from '../../platform/observe/pod-problem.ts';
import { appCondition } from '../../platform/observe/readiness.ts';
import { readApp } from '../app-access.ts';
import { listPods } from '../app-pods.ts';
import { statusOfApp } from '../app-status.ts';
import { backupPod } from '../backup.ts';
import type { ClusterApp } from '../connection.ts';
import { restoreHold } from './starting-point.ts';

import { ANNOTATIONS } from '../../platform/objects/names.ts';
import { clusterSecrets } from '../secrets.ts';

/** How long a pod may take to start, in ms. */
const START = { interval: 500, timeout: 600_000 };

export interface Waiter {
  readonly cluster: ClusterApp;
  readonly target: Target;
  readonly progress: ShowProgress;
}

/** @param obstacle returns what is still in the way */
async function until(
  { cluster: { client, ref }, target, progress }: Waiter,
  obstacle: (object: AppObject) => Promise<string | undefined> | string | undefined,
): Promise<void> {
  let waitsFor: string | undefined;
  const isOver = async (): Promise<boolean> => {
    const object = await readApp(client, ref);
    const unseen = statusOfApp(object).waiting.find(({ part }) => part === 'application');
    const stalled = appCondition(object, 'Stalled');
    if (unseen === undefined && stalled?.reason === 'InvalidSpec')
      throw new UserError(`${stalled.message}\nThen run the command again to resume.`);
    waitsFor = unseen === undefined ? await obstacle(object) : `the controller: ${unseen.reason}`;
    if (waitsFor !== undefined) progress(`waiting for ${waitsFor}`);
    return waitsFor === undefined;
  };
  if (!(await pollUntil(isOver, { ...START, signal: target.interrupted })))
    throw new OperationError(`the restore still waits for ${waitsFor}\nRun the command again to resume.`);
}

/** A pod that cannot start explains more than the state of its component does. */
async function podTrouble({ client, ref }: ClusterApp, ...components: string[]): Promise<string | undefined> {
  return (await listPods(client, ref, ...components))
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .flatMap((pod) => {
      const problem = podProblem(pod, new Set());
      return problem === undefined ? [] : [`pod ${pod.metadata.name}: ${problem.text}`];
    })[0];
}

/**
 * Waits for the pod that will not be replaced in the middle of an operation.
 * @param seed the backup key that it must have
 */
export function untilBackupPod(waiter: Waiter, access: BackupAccess, seed?: string): Promise<void> {
  const { cluster } = waiter;
  return until(waiter, async (object) => {
    const pod = await backupPod(cluster).catch(unlessStarting);
    if (pod instanceof Error) return `the backup pod: ${(await podTrouble(cluster, 'backup')) ?? 'starting'}`;
    if (isOutdated(pod, object)) return 'the backup pod: being replaced';
    const key = await access.run('key', {}).catch(unlessStarting);
    if (key instanceof Error) return `the backup pod: ${messageOf(key)}`;
    return seed === undefined || key === identityOf(seed) ? undefined : 'the backup pod: getting its key';
  });
}

/** A new Secret replaces the backup pod, which must not happen during a promotion. */
export async function untilMounted(waiter: Waiter, app: App): Promise<void> {
  const { client, ref } = waiter.cluster;
  const own =
    app.backup?.userSecrets === false
      ? []
      : await clusterSecrets({ client, namespace: ref.namespace }).names();
  const needed = neededSecrets(app).filter(
    ({ secret, usedBy }) => usedBy !== 'backup.secret' && own.includes(secret),
  );
  await until(waiter, async () => {
    const pod = await backupPod(waiter.cluster).catch(() => undefined);
    const mounted = pod?.spec.volumes?.map((volume) => valueAt(volume, 'secret', 'secretName')) ?? [];
    return needed.every(({ secret }) => mounted.includes(secret))
      ? undefined
      : 'the backup pod: getting the secrets';
  });
}

/** The pod is paused while the App waits for its restore, and may be in a staging copy. */
function isOutdated(pod: Pod, object: AppObject): boolean {
  if (restoreHold(object) === NOT_RESTORED_YET) return !isPaused(pod);
  return isPaused(pod) && object.metadata.annotations?.[ANNOTATIONS.copyOf] === undefined;
}

function isPaused({ spec }: Pod): boolean {
  const settings = spec.containers?.[0]?.env?.find(({ name }) => name === SETTINGS_VARIABLE);
  return settings?.value?.includes('"pause":') === true;
}

function unlessStarting(error: unknown): Error {
  if (error instanceof UserError || !(error instanceof Error)) throw error;
  return error;
}

/** @returns the first server's id if the database refuses the data that it has, and undefined once it is ready */
export async function untilDatabase(waiter: Waiter, mayBeLost: boolean): Promise<string | undefined> {
  let lost: string | undefined;
  await until(waiter, async (object) => {
    const { database, waiting } = statusOfApp(object);
    lost = mayBeLost && isDataLost(database.problem) ? database.members?.[0]?.id : undefined;
    if (database.state === 'ready' || lost !== undefined) return undefined;
    const reasons = waiting.filter(({ part }) => part === 'database').map(({ reason }) => reason);
    const trouble = await podTrouble(waiter.cluster, 'database', 'database-trial');
    return `the database: ${trouble ?? (reasons.join('; ') || 'starting')}`;
  });
  return lost;
}

/** Until then, the App's status says that it is failing. */
export function untilReleased(waiter: Waiter): Promise<void> {
  return until(waiter, (object) => {
    const { problem } = statusOfApp(object).migrations;
    return problem === NOT_RESTORED_YET || problem === NOT_REPLACED_YET ? 'the controller' : undefined;
  });
}
