/** Sets up a replica site, and reports on it. Following is planned first, so that the caller can show what is at stake and ask. */
import type { RequestOf, ResultOf } from '@holdfast/backup';
import { isBucket } from '@holdfast/backup/options';
import { hasOnlyCopy, isOpen, type Inspection, type SiteComparison } from '@holdfast/backup/site';
import { NO_SITE, type BackupStatus, type SiteStatus } from '@holdfast/backup/status';
import { OperationError, UserError } from '@holdfast/base';
import { migratedDatabases } from '@holdfast/spec';
import type { Target } from '../app-client.ts';
import type { BackupAccess, ShowProgress } from '../backup/backup-access.ts';
import type { RebuildRequest } from '../backup/rebuild.ts';
import { readArchive } from '../backup/restore.ts';
import { connect, platformOf } from '../connect.ts';
import { promotionBlockers } from './blockers.ts';

export interface PlannedFollow {
  /** This site has data that the archive may lack. */
  readonly setsDataAside: boolean;
  /** Afterwards the caller starts the application, and calls `beginFollowing`. */
  apply(): Promise<void>;
}

export const NO_KEY =
  "no key opens the primary site's secrets. Add --key FILE, with the output of its holdfast backup key";

/** Sends a request to the site's backup process, and passes its warnings on. */
export async function siteRequest(
  access: BackupAccess,
  request: RequestOf<'site'>,
  { notify }: Target,
  progress?: ShowProgress,
): Promise<ResultOf<'site'>> {
  if (access.app.backup?.site === undefined) throw new UserError(NO_SITE);
  const result = await access.run('site', request, progress);
  for (const warning of result.warnings ?? []) notify(`warning: ${warning}`);
  return result;
}

export async function planFollow(
  target: Target,
  request: RebuildRequest,
  progress: ShowProgress,
): Promise<PlannedFollow> {
  const { backup } = await platformOf(target).siteDefinition(target);
  if (backup?.site === undefined) throw new UserError(NO_SITE);
  const mayHaveOwnData = !hasOnlyCopy(await replicaAt(target));
  const { from = backup.to } = request;

  const rebuild = isOtherBucket(from, backup.to)
    ? undefined
    : await platformOf(target).rebuild(target, { ...request, from }, progress);
  if (rebuild?.source.isReadOnly !== false)
    throw new UserError(`all sites share one archive, so set backup.to to ${from}`);
  const { state } = await readArchive(
    rebuild,
    { target, to: { kind: 'latest' }, request: { ...request, from } },
    progress,
  );
  if (state === null) throw new UserError(NO_KEY);
  return {
    setsDataAside: rebuild.effect !== undefined && mayHaveOwnData,
    apply: () => rebuild.adoptSecrets(state, progress),
  };
}

function isOtherBucket(from: string, to: string): boolean {
  return isBucket(from) && from.replace(/\/$/, '') !== to.replace(/\/$/, '');
}

/** Returns undefined for a site that does not run. */
async function replicaAt(target: Target): Promise<SiteStatus | undefined> {
  const status = await connect(target)
    .then((client) => client.status())
    .catch(() => undefined);
  const site = status?.backup?.site;
  if (site?.role === 'primary')
    throw new UserError('this is the primary site. Run this where the replica is to be');
  return site;
}

/** Resolves when the site has the archive's data, or cannot get it. */
export async function beginFollowing(target: Target, progress: ShowProgress): Promise<BackupStatus> {
  const client = await connect(target);
  return (await siteRequest(await client.backup(), { kind: 'follow' }, target, progress)).status;
}

export async function compareSite(
  access: BackupAccess,
  target: Target,
  progress: ShowProgress,
): Promise<SiteComparison> {
  const { comparison } = await siteRequest(access, { kind: 'verify' }, target, progress);
  if (comparison === undefined) throw new OperationError('the backup process has compared nothing');
  return comparison;
}

export async function inspectPrimary(
  access: BackupAccess,
  identities: readonly string[],
  target: Target,
): Promise<Inspection> {
  const { inspection } = await siteRequest(access, { kind: 'inspect', identities }, target);
  if (inspection === undefined) throw new OperationError('the backup process has inspected nothing');
  return inspection;
}

export interface SiteReport extends Pick<ResultOf<'site'>, 'status' | 'promotion'> {
  /** Why a planned promotion would be refused. */
  readonly blockers: readonly string[];
  /** What a promotion checks in addition, because it cannot be known now. One sentence each. */
  readonly unchecked: readonly string[];
}

/** Only a replica that follows is checked, because any other has a more urgent problem. */
export async function siteReport(target: Target): Promise<SiteReport> {
  const client = await connect(target);
  const access = await client.backup();
  const { status, promotion } = await siteRequest(access, { kind: 'status' }, target);
  if (status.state !== 'ready' || status.site?.role !== 'replica' || isOpen(promotion))
    return { status, promotion, blockers: [], unchecked: [] };
  const { app } = access;
  const inspection = await inspectPrimary(access, [], target);
  const blockers = await promotionBlockers({ target, client, app, inspection });
  const unchecked = [
    ...(inspection.state === undefined
      ? ["It needs --key FILE, because no key here opens the primary site's secrets."]
      : []),
    ...(migratedDatabases(app).length > 0 && inspection.awaits !== undefined
      ? ["It compares the migration files once this site has applied the primary site's last migration."]
      : []),
    'It needs permission to write to the store. To try that: holdfast drill lose-site',
  ];
  return { status, promotion, blockers, unchecked };
}
