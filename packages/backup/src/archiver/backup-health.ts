/** Decides whether the backups are healthy. Pure. */
import { timeText } from '@holdfast/base/text';
import type { Verification } from '../archive/format.ts';
import type { BackupStatus } from '../report.ts';
import { VOLUME_IS_AWAY } from '../messages.ts';

/** All values are in ms. */
const LIMITS = {
  /** The archive may fall this far behind, which covers a failover. */
  stall: 30_000,
  /** A new database may take this long to start. */
  firstStart: 180_000,
  /** Base backups may fail for this long, because a migration or a failover aborts one. */
  base: 45_000,
  /** Snapshots may fail for this long, because a release can move a volume to another node. */
  snapshot: 45_000,
  /** A snapshot may make no progress for this long, which covers the start of a pod. */
  hang: 300_000,
} as const;

export interface VolumeFacts {
  /** The archive has every file that was written before this time. */
  readonly lastRound: number | undefined;
  /** The files have fallen behind if this time passes. Snapshots on a schedule have none. */
  readonly dueAt?: number | undefined;
  readonly failure: HealthFacts['baseFailure'];
  /** Whatever fails or is behind does so because the volume went away, as it does when its node is drained. */
  readonly isReconnecting?: boolean;
  /** When the snapshot that is being taken last made progress. */
  readonly activeAt: number | undefined;
}

export interface HealthFacts {
  readonly now: number;
  readonly startedAt: number;
  /** All times are archive times, and the machine's clock is this many ms ahead of them. */
  readonly skew?: number;
  /** Why the archive cannot be opened. */
  readonly refusal?: string | undefined;
  /** Why transactions are not being archived right now. */
  readonly obstacle?: string | undefined;
  /** The long work that the archiver is doing. */
  readonly progress?: string | undefined;
  /** `backup.interval`, by which the archive is behind on purpose. */
  readonly interval?: number | undefined;
  /** It is 0 for an empty archive. */
  readonly archivedUntil: number;
  /** The present can be restored. */
  readonly hasBase: boolean;
  readonly baseFailure?: { readonly since: number; readonly problem: string } | undefined;
  readonly volumes?: VolumeFacts | undefined;
  readonly stateProblem?: string | undefined;
  /** Why retention has failed repeatedly. New backups do not depend on it. */
  readonly retentionProblem?: string | undefined;
  readonly verification?: Verification | undefined;
}

export function backupHealth(facts: HealthFacts): Pick<BackupStatus, 'state' | 'problem'> {
  // A volume that is away is told late, so it must not hide a problem that is told at once.
  const order =
    facts.volumes?.isReconnecting === true ? [otherProblem, volumeStall] : [volumeStall, otherProblem];
  const problem = facts.refusal ?? [stall, ...order].map((find) => find(facts)).find(Boolean);
  if (problem !== undefined) return { state: 'failed', problem };
  if (facts.archivedUntil < facts.startedAt) return { state: 'starting' };
  const hasFiles = facts.volumes === undefined || facts.volumes.lastRound !== undefined;
  const state = facts.hasBase && hasFiles ? 'ready' : 'preparing';
  const { retentionProblem } = facts;
  return retentionProblem === undefined
    ? { state }
    : { state, problem: `expired backups are not deleted: ${retentionProblem}` };
}

function volumeStall({ now, volumes, skew = 0 }: HealthFacts): string | undefined {
  if (volumes === undefined) return undefined;
  const { lastRound, failure, activeAt = now, dueAt = now } = volumes;
  const files = lastRound === undefined ? 'the volumes' : `files written since ${timeText(lastRound + skew)}`;
  if (now - activeAt > LIMITS.hang) return `${files} are not backed up: a snapshot hangs`;
  const hasFailed = failure !== undefined && now - failure.since > LIMITS.snapshot;
  return hasFailed || now > dueAt ? `${files} are not backed up: ${whyBehind(volumes)}` : undefined;
}

function whyBehind({ failure, isReconnecting }: VolumeFacts): string {
  if (isReconnecting === true)
    return failure === undefined ? VOLUME_IS_AWAY : `${VOLUME_IS_AWAY}: ${failure.problem}`;
  return failure?.problem ?? 'the snapshots are too slow. If that lasts, set backup.snapshots';
}

function stall({
  now,
  startedAt,
  archivedUntil,
  skew = 0,
  interval = 0,
  obstacle,
  progress,
}: HealthFacts): string | undefined {
  const isEmpty = archivedUntil === 0;
  if (now - Math.max(archivedUntil, startedAt) <= (isEmpty ? LIMITS.firstStart : LIMITS.stall + interval))
    return undefined;
  const why = [progress, obstacle].filter((one) => one !== undefined).join('; ') || 'it is catching up';
  return `${isEmpty ? 'nothing is archived' : `writes since ${timeText(archivedUntil + skew)} are not archived`}: ${why}`;
}

function otherProblem({ now, baseFailure, stateProblem, verification }: HealthFacts): string | undefined {
  if (baseFailure !== undefined && now - baseFailure.since > LIMITS.base)
    return `base backups fail: ${baseFailure.problem}`;
  if (verification?.problem !== undefined)
    return `the last verification failed: ${verification.problem}. After the next base backup, run: holdfast backup verify`;
  return stateProblem && `the secrets and the spec are not archived: ${stateProblem}`;
}
