/** Sets up and promotes a replica site. Each is planned first, so that the caller can show what is at stake and ask. */
import { connectRebuild, siteDefinition, connect } from '../connect.ts';
import { holdReason } from '../../database/migration-hold.ts';
import type { BackupStatus, SiteStatus } from '../../backup/report.ts';
import type { SiteComparison, SiteRequest, SiteResult } from '../../backup/site/requests.ts';
import type { RebuildRequest, Rebuild } from './rebuild.ts';
import { type RestoreTarget, sentAt } from '../../backup/restore/restore-target.ts';
import { NO_SITE } from '../../backup/messages.ts';
import { timeText } from '../../base/format.ts';
import type { Target, AppClient } from '../app-client.ts';
import { pollUntil } from '../../base/poll.ts';
import { isBucket } from '../../app/backup-location.ts';
import { readArchive, needsHold } from './restore.ts';
import type { BackupAccess, ShowProgress } from './backup-access.ts';
import { OperationError, UserError } from '../../base/errors.ts';
import type { RestorePlan } from '../../backup/restore/plan-restore.ts';
import { hasSecret } from '../../backup/find-state.ts';
import { missingSecrets } from './saved-secrets.ts';
import type { App } from '../../app/model.ts';
import type { SecretStore } from '../secrets/secrets.ts';
import { targetFlags } from '../problems.ts';
import { INEXACT } from '../../backup/site/site-text.ts';
import { hasOnlyCopy } from '../../backup/site/replica-status.ts';

export interface PlannedFollow {
  /** This site has data that the archive may lack. */
  readonly setsDataAside: boolean;
  /** Afterwards the caller starts the application, and calls `beginFollowing`. */
  apply(): Promise<void>;
}

export interface PromotionOptions {
  readonly identities: readonly string[];
  readonly isForced: boolean;
  /** An earlier point than the archive's end. */
  readonly to?: RestoreTarget | undefined;
}

export interface PlannedPromotion {
  readonly status: BackupStatus;
  readonly plan: RestorePlan | undefined;
  /** What else the user has to agree to, one sentence each. */
  readonly caveats: readonly string[];
  apply(): Promise<Promoted>;
}

export interface Promoted {
  /** This site has every write of the former one. */
  readonly lossless: boolean;
  /** The time of its data. */
  readonly time: number;
  readonly newLedgerOrigins: boolean;
  readonly migrationsHeld: boolean;
  /** Something other than recent writes may differ, as the warnings have said. */
  readonly inexact: boolean;
}

/** A backup pod may have to wait for a node, in ms. */
const ROLE_TIMEOUT = 600_000;

/** Sends a request to the site's backup process, and passes its warnings on. */
export async function siteRequest(
  access: BackupAccess,
  request: SiteRequest,
  { notify }: Target,
  progress?: ShowProgress,
): Promise<SiteResult> {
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
  const { backup } = await siteDefinition(target);
  if (backup?.site === undefined) throw new UserError(NO_SITE);
  const mayHaveOwnData = !hasOnlyCopy(await replicaAt(target));
  const { from = backup.to } = request;

  const rebuild = isOtherBucket(from, backup.to)
    ? undefined
    : await connectRebuild(target, { ...request, from }, progress);
  if (rebuild?.source.isReadOnly !== false)
    throw new UserError(`all sites share one archive, so set backup.to to ${from}`);
  const { state } = await readArchive(
    rebuild,
    { target, to: { kind: 'latest' }, request: { ...request, from } },
    progress,
  );
  if (state === null)
    throw new UserError(
      "no key opens the primary site's secrets. Add --key FILE, with the output of its holdfast backup key",
    );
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

/** Returns undefined if this is the primary site already. */
export async function planPromotion(
  target: Target,
  { identities, isForced, to }: PromotionOptions,
  progress: ShowProgress,
): Promise<PlannedPromotion | undefined> {
  const client = await connect(target);
  const access = await client.backup();
  const ask = (request: SiteRequest): Promise<SiteResult> => siteRequest(access, request, target, progress);
  const { status } = await ask({ kind: 'status' });
  if (status.site?.role === 'primary') return undefined;
  requireFollowing(status);
  const secrets = await ask({ kind: 'secrets', identities });
  const rebuild = await connectRebuild(target, { identities, secrets: true }, progress);
  if (rebuild === undefined) throw new Error('a restore of the secrets is never one in place');
  const blockers = await promotionBlockers(access.app, rebuild.secrets, secrets, target);
  if (blockers.length > 0 && !isForced) throw new UserError(blockers.join('\n'));
  const { source } = rebuild;
  const plan = to && (await rebuild.run('plan', { source, target: sentAt(to, Date.now()) }, progress));
  const holdsMigrations =
    plan !== undefined && (await needsHold(rebuild, { source, plan, state: secrets.state ?? null }));
  const apply = async (): Promise<Promoted> => {
    await adoptSecrets(rebuild, secrets, target, progress);
    // What this site remembers of its migrations is about other data.
    if (access.app.migrations !== undefined) await (await client.database()).rerunMigrations();
    const released = await ask({ kind: 'release', isForced, plan, writer: secrets.writer });
    if (essentialsOf(released) !== essentialsOf(secrets))
      await adoptSecrets(rebuild, released, target, progress);
    const lossless = released.isComplete === true && plan === undefined;
    const hasLedger = access.app.ledger !== undefined;
    if (hasLedger) await setCheckpoints(client, lossless ? released.state?.checkpoints : {});
    const [time, migrationsHeld] = [timeOf(plan, released), holdsMigrations || released.isHeld === true];
    if (migrationsHeld) await (await client.database()).holdMigrationCommand(holdReason(timeText(time)));
    const promoted = await ask({ kind: 'promote', isForced, plan, holdsMigrations });
    await untilPromoted(client, target, progress);
    return {
      lossless,
      time,
      newLedgerOrigins: hasLedger && !lossless,
      migrationsHeld,
      inexact: [released, promoted].some(({ warnings = [] }) =>
        warnings.some((text) => text.includes(INEXACT)),
      ),
    };
  };
  return { status, plan, apply, caveats: [...blockers, ...caveatsOf(access.app, secrets, holdsMigrations)] };
}

/** Returns why the application could not start here as it runs at the primary site. */
export async function promotionBlockers(
  app: App,
  store: SecretStore,
  { state }: SiteResult,
  target: Target,
): Promise<string[]> {
  const missing = (await missingSecrets(store, app)).filter((one) => !hasSecret(state?.secrets, one));
  return missing.map(
    ({ secret, key }) =>
      `the secret ${secret} is neither here nor in the archive, so set it: holdfast secret set ${secret} ${key ?? 'KEY'}${targetFlags(target)}`,
  );
}

/** It may have newer secrets than the archive, so it is refused before it adopts any. */
function requireFollowing({ site, problem }: BackupStatus): void {
  if (site?.state === 'diverged')
    throw new UserError(`${problem}. If no other site is left: holdfast backup now --take-over`);
}

export function caveatsOf(
  { volumes = [] }: App,
  { omitted = [] }: SiteResult,
  holdsMigrations: boolean,
): string[] {
  return [
    ...omitted,
    ...volumes
      .filter(({ backup }) => !backup)
      .map(({ name }) => `The volume ${name} is not backed up, so its files do not move.`),
    ...(holdsMigrations
      ? [
          'That undoes a migration, so no service starts until you release a version without it here, or resume the migrations.',
        ]
      : []),
  ];
}

function timeOf(plan: RestorePlan | undefined, { status }: SiteResult): number {
  return plan?.time ?? status.site?.archivedUntil ?? 0;
}

function essentialsOf({ state }: SiteResult): string {
  return JSON.stringify([state?.key, state?.generated, state?.secrets, state?.ledgerKey]);
}

async function adoptSecrets(
  rebuild: Rebuild,
  { state, outdated = {} }: SiteResult,
  { notify }: Target,
  progress: ShowProgress,
): Promise<void> {
  for (const [secret, values] of Object.entries(outdated))
    for (const [key, value] of Object.entries(values)) {
      await rebuild.secrets.set(secret, key, Buffer.from(value, 'base64'));
      notify(`The secret ${secret} now has the primary site's ${key}.`);
    }
  if (state !== undefined) await rebuild.adoptSecrets(state, progress);
}

/** A log keeps the origin of its checkpoint, and gets a new one if it has none. */
async function setCheckpoints(
  client: AppClient,
  checkpoints: Readonly<Record<string, string>> = {},
): Promise<void> {
  const store = await (await client.ledger()).checkpoints();
  const [own, next] = [new Map(await store?.load()), new Map(Object.entries(checkpoints))];
  const changes = [...new Set([...own.keys(), ...next.keys()])].map((log) => ({
    log,
    before: own.get(log),
    after: next.get(log),
  }));
  if (changes.length > 0 && (await store?.replace(changes)) !== true)
    throw new OperationError("the ledger's checkpoints could not be stored. Run the command again");
}

/** Until the controller has noticed, its status is that of a replica, which is ready too. */
async function untilPromoted(
  client: AppClient,
  { interrupted: signal }: Target,
  progress: ShowProgress,
): Promise<void> {
  progress('starting the application');
  const hasNoticed = async (): Promise<boolean> => (await client.status())?.backup?.site?.role === 'primary';
  if (!(await pollUntil(hasNoticed, { interval: client.pace, timeout: ROLE_TIMEOUT, signal })))
    throw new OperationError(
      'this is the primary site now, but its controller has not noticed that. See: holdfast status',
    );
}
