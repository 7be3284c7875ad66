/** Restores an application. Each kind of restore is planned first, so that the caller can show what is lost and ask. */
import type { RequestOf, RestoreResult } from '../../backup/operations.ts';
import type { RestorePlan } from '../../backup/restore/plan-restore.ts';
import { sentAt, type RestoreTarget } from '../../backup/restore/restore-target.ts';
import type { VolumesRequest } from '../../backup/volumes/restore-volumes.ts';
import { messageOf, UserError } from '../../base/errors.ts';
import { listed, timeText } from '../../base/format.ts';
import { holdReason } from '../../database/migration-hold.ts';
import type { AppClient, Target } from '../app-client.ts';
import { connect, connectRebuild } from '../connect.ts';
import type { BackupAccess, RebuildRequest, ShowProgress } from './backup-access.ts';
import { continueLedger, lostSinceCheckpoints, type LostReceipts } from './continue-ledger.ts';

export interface PlannedRestore {
  readonly plan: RestorePlan;
  /** It is undefined if the volumes are skipped. */
  readonly volumes: VolumesRequest | undefined;
  /** What else the user should know before agreeing, one sentence each. */
  readonly notes: readonly string[];
  /** A stopped or new installation has to be started afterwards. */
  readonly isRebuild: boolean;
  apply(progress: ShowProgress): Promise<FinishedRestore>;
}

export interface FinishedRestore extends Pick<RestoreResult, 'undo' | 'undoTarget' | 'replaced'> {
  /** The logs of the ledger that continue under a new origin. */
  readonly ledger: readonly LostReceipts[];
}

/** An installation that has written to its archive within this many ms may still be running. */
const RECENTLY = 120_000;

const NEW_SECRETS =
  "No key opens the backup's secrets, so new ones are generated, and the ledger gets a new signing key. To keep them, add --key FILE.";

export async function planRestore(
  target: Target,
  to: RestoreTarget,
  request: RebuildRequest,
  progress: ShowProgress,
): Promise<PlannedRestore> {
  const rebuild = await connectRebuild(target, request, progress);
  if (rebuild === undefined) return planInPlace(target, to, request, progress);
  const { source, effect } = rebuild;
  const state = await rebuild.run('state', { source }, progress);
  const plan = await rebuild.run(
    'plan',
    { source, target: sentAt(to, Date.now()), isCopy: request.into !== undefined },
    progress,
  );
  const isOwn = (request.from ?? request.into) === undefined;
  if (isOwn) requireOwn(plan);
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
    source.isReadOnly === true ? undefined : takeOverNote(plan),
  ];
  return {
    plan,
    volumes,
    notes: notes.filter((note) => note !== undefined),
    isRebuild: true,
    async apply(show) {
      const { undo, undoTarget, ledger } = await rebuild.restore({ plan, volumes }, state, show);
      return { undo, undoTarget, ledger: lostSinceCheckpoints(state?.checkpoints ?? {}, ledger, plan.time) };
    },
  };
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

/** A forgotten --context must not take production's archive over. */
function requireOwn({ writer }: RestorePlan): void {
  if (writer === 'another')
    throw new UserError(
      'the archive belongs to another installation. To restore that one, run this in its folder, or add --context. If it is lost: holdfast restore --from LOCATION',
    );
}

function takeOverNote({ writer, archivedUntil }: RestorePlan): string | undefined {
  return writer === 'another' && Date.now() - archivedUntil < RECENTLY
    ? `Another installation wrote to this archive at ${timeText(archivedUntil)}. If it is still running, its backups stop.`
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
  const plan = await access.run('plan', { source, target: sentAt(to, Date.now()) }, progress);
  requireOwn(plan);
  const volumes = await planVolumes(
    access,
    request,
    { source, time: plan.archiveTime, isUndoable: true },
    progress,
  );
  const { migrations, ledger } = access.app;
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
    async apply(show) {
      const { undo, undoTarget, replaced } = await access.run(
        'restore',
        { source, plan, volumes, holdsMigrations: migrations !== undefined },
        show,
      );
      const afterwards =
        (step: string) =>
        (error: unknown): never[] => {
          target.notify(`warning: the data is restored, but ${step}: ${messageOf(error)}`);
          return [];
        };
      if (migrations !== undefined)
        await holdMigrations(client, plan).catch(afterwards('the migrations were not compared with it'));
      if (ledger === undefined) return { undo, undoTarget, replaced, ledger: [] };
      show('continuing the ledger');
      const continued = continueLedger(await client.ledger(), target.interrupted);
      return {
        undo,
        undoTarget,
        replaced,
        ledger: await continued.catch(afterwards('the ledger still needs holdfast ledger new-origin')),
      };
    },
  };
}

async function holdMigrations(client: AppClient, { time }: RestorePlan): Promise<void> {
  const database = await client.database();
  await database.holdMigrationCommand(holdReason(timeText(time)));
  await database.rerunMigrations();
}
