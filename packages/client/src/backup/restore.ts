/** Restores an application. Each kind of restore is planned first, so that the caller can show what is lost and ask. */
import {
  identityOf,
  sentAt,
  type ApplicationState,
  type ArchiveSource,
  type RequestOf,
  type RestorePlan,
  type RestoreTarget,
  type ResultOf,
  type VolumesRequest,
} from '@holdfast/backup';
import { messageOf, UserError } from '@holdfast/base';
import { listed, shellWord, timeText } from '@holdfast/base/text';
import { holdReason } from '@holdfast/mariadb/tables';
import { migratedDatabases, type App } from '@holdfast/spec';
import type { AppClient, Target } from '../app-client.ts';
import { connect, platformOf } from '../connect.ts';
import { targetFlags } from '../problems.ts';
import type { BackupAccess, ShowProgress } from './backup-access.ts';
import type { Rebuild, RebuildRequest } from './rebuild.ts';
import { ownKeysNote } from './copied-keys.ts';
import { continueLedger, lostSinceCheckpoints, type LostReceipts } from './continue-ledger.ts';
import { NO_RESTARTS, restartsAfter, type Restarts } from './restarts.ts';
import { missingSecrets, neededValues, unsetSecretsWarning } from './saved-secrets.ts';
import { undoesMigration } from './undone-migrations.ts';

export interface PlannedRestore {
  readonly plan: RestorePlan;
  /** It is undefined if the volumes are skipped. */
  readonly volumes: VolumesRequest | undefined;
  /** What else the user should know before agreeing, one sentence each. */
  readonly notes: readonly string[];
  /** A stopped or new installation has to be started afterwards. */
  readonly isRebuild: boolean;
  /** The services that the caller has to restart afterwards. */
  readonly restarts: Restarts;
  apply(progress: ShowProgress): Promise<FinishedRestore>;
}

export interface FinishedRestore extends Pick<
  ResultOf<'restore'>,
  'undo' | 'undoTarget' | 'replaced' | 'inexact' | 'prepared'
> {
  /** The logs of the ledger that continue under a new origin. */
  readonly ledger: readonly LostReceipts[];
  /** The restore has undone a migration, so none runs until the user decides. */
  readonly migrationsHeld: boolean;
}

export interface PlannedSecrets {
  /** The time whose secrets come back. */
  readonly time: number;
  readonly effect: string | undefined;
  apply(progress: ShowProgress): Promise<void>;
}

/** An installation that has written to its archive within this many ms may still be running. */
const RECENT_WRITE_MS = 120_000;

const NEW_SECRETS =
  "No key opens the backup's secrets, so new ones are generated, and the ledger gets a new signing key. To keep them, add --key FILE.";

export async function planRestore(
  target: Target,
  to: RestoreTarget,
  request: RebuildRequest,
  progress: ShowProgress,
): Promise<PlannedRestore> {
  const rebuild = await platformOf(target).rebuild(target, request, progress);
  if (rebuild === undefined) return planInPlace(target, to, request, progress);
  if (request.into !== undefined) await flushOriginal(target, request, progress).catch(() => undefined);
  const { effect } = rebuild;
  const { source, plan, state } = await readArchive(rebuild, { target, to, request }, progress);
  const isOwn = (request.from ?? request.into) === undefined;
  if (isOwn) requireOwn(plan);
  const holdsMigrations = await needsHold(rebuild, { source, plan, state });
  const isUndoable = isOwn && source.isReadOnly !== true;
  const volumes = await planVolumes(
    rebuild,
    request,
    { source, time: plan.archiveTime, isUndoable },
    progress,
  );
  const notes = [
    effect,
    state === null ? NEW_SECRETS : undefined,
    source.isReadOnly === true ? undefined : takeOverNote(plan, rebuild.app),
  ];
  return {
    plan,
    volumes,
    notes: notes.filter((note) => note !== undefined),
    isRebuild: true,
    restarts: NO_RESTARTS,
    async apply(show) {
      const { undo, undoTarget, ledger, inexact, prepared } = await rebuild.restore(
        { source, plan, volumes, holdsMigrations },
        state,
        show,
      );
      const lost = lostSinceCheckpoints(state?.checkpoints ?? {}, ledger, plan.time);
      return { undo, undoTarget, ledger: lost, migrationsHeld: holdsMigrations, inexact, prepared };
    },
  };
}

/** Rows and files reach the archive with a delay. If the original is down, the plan says what the archive lacks. */
async function flushOriginal(target: Target, request: RebuildRequest, progress: ShowProgress): Promise<void> {
  const access = await (await connect(target)).backup();
  await access.run('flush', {});
  if (request.skipVolumes !== true) await access.run('snapshots', {}, progress);
  await access.run('flush', {});
}

/** Plans to restore only the secrets, for an installation whose data is intact. */
export async function planSecrets(
  target: Target,
  to: RestoreTarget,
  request: RebuildRequest,
  progress: ShowProgress,
): Promise<PlannedSecrets> {
  const rebuild = await platformOf(target).rebuild(target, { ...request, secrets: true }, progress);
  if (rebuild === undefined) throw new Error('a restore of the secrets is never one in place');
  // An idle archive may end before a very recent target, so it is flushed. If that fails, the plan reports the gap.
  await rebuild.run('flush', {}).catch(() => undefined);
  const { plan, state } = await readArchive(rebuild, { target, to, request }, progress);
  if (state === null)
    throw new UserError(
      "no key opens the backup's secrets, and nothing was changed. Name the right one: --key FILE",
    );
  return { time: plan.time, effect: rebuild.effect, apply: (show) => rebuild.restoreSecrets(state, show) };
}

interface ArchiveContent {
  /** The archive, with the keys that the user gave and those found in its newest secrets. */
  readonly source: ArchiveSource;
  readonly plan: RestorePlan;
  readonly state: ApplicationState | null;
}

/** Plans the restore and reads its secrets. The newest secrets come first: they hold earlier keys, which the plan may need. */
export async function readArchive(
  rebuild: Rebuild,
  {
    target,
    to,
    request,
  }: { readonly target: Target; readonly to: RestoreTarget; readonly request: RebuildRequest },
  progress: ShowProgress,
): Promise<ArchiveContent> {
  const { app, source: given } = rebuild;
  const { identities: named, into } = request;
  progress('reading the secrets in the backup');
  const newest = await rebuild.run('state', { source: given, named }, progress);
  const more = newest === null ? [] : [newest.key, ...(newest.formerKeys ?? [])].map(identityOf);
  const source = { ...given, identities: [...(given.identities ?? []), ...more] };
  const plan = await rebuild.run('plan', planRequest(app, source, to), progress);
  const missing = await missingSecrets(rebuild.secrets, app);
  const entry = keepsSecrets(request) ? undefined : plan.point.entry;
  const query = { source, named, entry, needed: neededValues(app, missing) };
  const state = newest && (await rebuild.run('state', query, progress));
  const note =
    into === undefined
      ? unsetSecretsWarning(missing, state?.secrets, targetFlags(target))
      : ownKeysNote(app, state?.generated, request.keep);
  if (note !== undefined) target.notify(note);
  return { source, plan, state };
}

/** A plain restore to an earlier time keeps the current secrets, whether or not the application is running. */
function keepsSecrets({ from, into, identities, secrets }: RebuildRequest): boolean {
  return (from ?? into) === undefined && identities.length === 0 && secrets !== true;
}

export function flagsOfCopy(target: Pick<Target, 'context' | 'values'>, into: string): string {
  return target.context === undefined
    ? ` --app ${shellWord(into)}`
    : targetFlags({ ...target, namespace: into });
}

/** @param only the one database that is restored */
export async function needsHold(
  access: BackupAccess,
  { source, plan, state }: ArchiveContent,
  only?: string,
): Promise<boolean> {
  const migrated = migratedDatabases(access.app).filter(({ name }) => (only ?? name) === name);
  if (migrated.length === 0) return false;
  const facts = await access.run('migrations', { source }).catch(() => undefined);
  const own = plan.writer === 'this' ? facts?.migrated : undefined;
  const known = facts && { ...facts, migrated: own ?? state?.migrated };
  return migrated.some(({ migrations }) => undoesMigration(migrations, plan, known));
}

function planRequest(app: App, source: ArchiveSource, target: RestoreTarget): RequestOf<'plan'> {
  const migrated = app.database?.additional && migratedDatabases(app).map(({ name }) => name);
  return { source, target: sentAt(target, Date.now()), ...(migrated && { migrated }) };
}

async function planVolumes(
  access: BackupAccess,
  { skipVolumes }: RebuildRequest,
  request: RequestOf<'planVolumes'>,
  progress: ShowProgress,
): Promise<VolumesRequest | undefined> {
  if (skipVolumes === true) return undefined;
  const { time, isUndoable } = request;
  return { ...(await access.run('planVolumes', request, progress)), time, isUndoable };
}

/** Refuses another installation's archive. Otherwise a forgotten --context would take over production's. */
export function requireOwn({ writer }: RestorePlan): void {
  if (writer === 'another')
    throw new UserError(
      'the archive belongs to another installation. To restore that one, run this in its folder, or add --context. If it is lost: holdfast restore --from LOCATION',
    );
}

function takeOverNote({ writer, archivedUntil }: RestorePlan, { backup }: App): string | undefined {
  return writer === 'another' && Date.now() - archivedUntil < RECENT_WRITE_MS
    ? `Another installation wrote to this archive at ${timeText(archivedUntil)}. If it is still running, ${backup?.site === undefined ? 'its backups stop' : 'it stops serving. To follow it instead, use holdfast site follow'}.`
    : undefined;
}

async function planInPlace(
  target: Target,
  to: RestoreTarget,
  request: RebuildRequest,
  progress: ShowProgress,
): Promise<PlannedRestore> {
  const client = await connect(target);
  const access = await client.backup();
  const source = { identities: request.identities };
  const plan = await access.run('plan', planRequest(access.app, source, to), progress);
  requireOwn(plan);
  const volumes = await planVolumes(
    access,
    request,
    { source, time: plan.archiveTime, isUndoable: true },
    progress,
  );
  const holdsMigrations = await needsHold(access, { source, plan, state: null });
  const { stops = [] } = volumes ?? {};
  const running =
    stops.length === 0 ? 'Services' : `The swap stops ${listed(stops)} for a moment. Other services`;
  return {
    plan,
    volumes,
    notes: [
      `${running} keep running. What they write until the swap is undone too, and their connections are closed once.`,
    ],
    isRebuild: false,
    restarts: restartsAfter(access.app, volumes),
    async apply(show) {
      const restored = await access.run('restore', { source, plan, volumes, holdsMigrations }, show);
      const { undo, undoTarget, replaced, isHeld = holdsMigrations, inexact, prepared } = restored;
      const result = { undo, undoTarget, replaced, migrationsHeld: holdsMigrations, inexact, prepared };
      return {
        ...result,
        ledger: await continueAfterRestore(client, { app: access.app, plan, isHeld }, target, show),
      };
    },
  };
}

interface RestoredData {
  readonly app: App;
  readonly plan: RestorePlan;
  readonly isHeld: boolean;
  /** False if the restore has left the ledger's database alone. */
  readonly hasLedger?: boolean;
}

/** Brings the migrations and the ledger in line with restored data. A failure here is only a warning. */
export async function continueAfterRestore(
  client: AppClient,
  { app, plan, isHeld, hasLedger = true }: RestoredData,
  target: Target,
  show: ShowProgress,
): Promise<readonly LostReceipts[]> {
  const afterwards =
    (step: string) =>
    (error: unknown): never[] => {
      target.notify(`warning: the data is restored, but ${step}: ${messageOf(error)}`);
      return [];
    };
  if (migratedDatabases(app).length > 0)
    await holdMigrations(client, plan, isHeld).catch(afterwards('the migrations were not compared with it'));
  if (app.ledger === undefined || !hasLedger) return [];
  show('continuing the ledger');
  const continued = continueLedger(await client.ledger(), target.interrupted);
  return continued.catch(afterwards('the ledger still needs holdfast ledger new-origin'));
}

/** Migrations that are applied and were not undone need no new run, so the application stays ready. */
async function holdMigrations(client: AppClient, { time }: RestorePlan, isHeld: boolean): Promise<void> {
  if (!isHeld && (await client.status())?.migrations.state === 'applied') return;
  const database = await client.database();
  await database.holdMigrationCommand(isHeld ? holdReason(timeText(time)) : undefined);
  await database.rerunMigrations();
}
