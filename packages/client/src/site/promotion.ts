/**
 * The command's part of a promotion. It checks this site, does what only the user may do, such as writing secrets, and stores the
 * request. None of that affects the primary site. From then on it only waits, so it may be killed at any moment.
 */
import { randomUUID } from 'node:crypto';
import { sentAt, type ApplicationState, type RestorePlan, type RestoreTarget } from '@holdfast/backup';
import {
  describeBlockers,
  FORCE,
  isOpen,
  type Inspection,
  type PromotionOrder,
  type StoredPromotion,
} from '@holdfast/backup/site';
import type { BackupStatus } from '@holdfast/backup/status';
import { messageOf, OperationError, pollUntil, UserError } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import { holdReason } from '@holdfast/mariadb/tables';
import { migratedDatabases, type App } from '@holdfast/spec';
import { initialDataOf } from '@holdfast/spec/parse';
import type { AppClient, Target } from '../app-client.ts';
import type { BackupAccess, ShowProgress } from '../backup/backup-access.ts';
import type { Rebuild } from '../backup/rebuild.ts';
import { needsHold } from '../backup/restore.ts';
import { connect, platformOf } from '../connect.ts';
import { promotionBlockers } from './blockers.ts';
import { inspectPrimary, NO_KEY, siteRequest } from './replica.ts';

export interface PromotionOptions {
  readonly identities: readonly string[];
  readonly isForced: boolean;
  /** An earlier point than the archive's end. */
  readonly to?: RestoreTarget | undefined;
}

export interface PlannedPromotion {
  readonly status: BackupStatus;
  /** An earlier command has already stored the request, so the user is not asked again. */
  readonly isUnderWay: boolean;
  readonly plan: RestorePlan | undefined;
  /** What else the user has to agree to, one sentence each. */
  readonly caveats: readonly string[];
  /** @throws OutdatedPromotion if it may succeed when it is planned again */
  apply(): Promise<Promoted>;
}

/** The primary site has changed since the checks, and has kept its role. */
export class OutdatedPromotion extends OperationError {}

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

interface Site {
  readonly target: Target;
  readonly client: AppClient;
  readonly access: BackupAccess;
  readonly progress: ShowProgress;
}

/** How long to wait for a restart, in ms. It is long because a backup pod may have to wait for a node. */
const RESTART = { interval: 1_000, timeout: 600_000 } as const;
const CONTINUES_ADVICE =
  'A promotion that was stored goes on without this command. To follow it: holdfast site promote';

/** Returns undefined if this is the primary site already. */
export async function planPromotion(
  target: Target,
  options: PromotionOptions,
  progress: ShowProgress,
): Promise<PlannedPromotion | undefined> {
  const client = await connect(target);
  const site = { target, client, access: await client.backup(), progress };
  const { status, promotion } = await siteRequest(site.access, { kind: 'status' }, target, progress);
  const open = isOpen(promotion) ? promotion : undefined;
  if (open !== undefined && options.to === undefined && (open.isForced || !options.isForced))
    return { status, isUnderWay: true, plan: open.plan, caveats: [], apply: () => follow(site, open) };
  if (status.site?.role === 'primary') return untilControllerIsPrimary(site).then(() => undefined);
  requireFollowing(status);
  return { status, isUnderWay: false, ...(await planOrder(site, options, open ?? { id: randomUUID() })) };
}

/** A diverged site may have newer secrets than the archive, so it is refused before they are overwritten. */
function requireFollowing({ site, problem }: BackupStatus): void {
  if (site?.state === 'diverged')
    throw new UserError(`${problem}. If no other site is left: holdfast backup now --take-over`);
}

/**
 * An order that replaces an open request reuses its id, because the primary site may be about to accept that id. Unless
 * the user names another time, it also keeps the request's restore plan.
 */
async function planOrder(
  site: Site,
  { identities, isForced, to }: PromotionOptions,
  { id, plan: kept }: Pick<PromotionOrder, 'id' | 'plan'>,
): Promise<Pick<PlannedPromotion, 'plan' | 'caveats' | 'apply'>> {
  const { target, client, access, progress } = site;
  const { app } = access;
  const inspection = await inspectPrimary(access, identities, target);
  const { turn, checked } = inspection;
  const state = await requireAccess(site, inspection, isForced);
  const rebuild = await platformOf(target).rebuild(target, { identities, secrets: true }, progress);
  if (rebuild === undefined) throw new Error('a restore of the secrets is never one in place');
  const { source } = rebuild;
  const plan = to ? await rebuild.run('plan', { source, target: sentAt(to, Date.now()) }, progress) : kept;
  const holdsMigrations = plan !== undefined && (await needsHold(rebuild, { source, plan, state }));
  progress('checking that this site can serve');
  const blockers = describeBlockers(
    await promotionBlockers({ target, client, app, inspection, undoesMigration: holdsMigrations }),
  );
  if (blockers.length > 0 && !isForced)
    throw new UserError([...blockers, 'Nothing was changed at either site.'].join('\n'));
  const order = {
    id,
    isForced,
    turn,
    checked: holdsMigrations || migratedDatabases(app).length === 0 ? { secrets: checked.secrets } : checked,
    plan,
    holdsMigrations,
    hasLedger: app.ledger !== undefined,
  };
  const apply = async (): Promise<Promoted> => {
    await adoptSecrets(site, rebuild, inspection);
    return withMigrationsReset(site, order, inspection);
  };
  return { plan, apply, caveats: [...blockers, ...caveatsOf(app, inspection, holdsMigrations)] };
}

/** Requires the key, a primary site that can be asked, and the permission to write to the store. Returns the primary site's secrets. */
async function requireAccess(
  { access, target }: Site,
  { state, takesRequests }: Inspection,
  isForced: boolean,
): Promise<ApplicationState> {
  if (state === undefined) throw new UserError(NO_KEY);
  if (!isForced && !takesRequests)
    throw new UserError(
      `the primary site runs without backup.site, so it cannot be asked to stop. Release that key there first. ${FORCE}`,
    );
  await siteRequest(access, { kind: 'probe' }, target);
  return state;
}

export function caveatsOf(
  { volumes = [] }: App,
  { omitted }: Inspection,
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

async function adoptSecrets(
  { target, progress }: Site,
  rebuild: Rebuild,
  { state, outdated }: Inspection,
): Promise<void> {
  for (const [secret, values] of Object.entries(outdated))
    for (const [key, value] of Object.entries(values)) {
      await rebuild.secrets.set(secret, key, Buffer.from(value, 'base64'));
      target.notify(`The secret ${secret} now has the primary site's ${key}.`);
    }
  if (state !== undefined) await rebuild.adoptSecrets(state, progress);
}

/** Runs the promotion, and resets the migrations' state, which was recorded for the data that this site had before. */
async function withMigrationsReset(
  site: Site,
  order: PromotionOrder,
  { isHeld, awaits }: Inspection,
): Promise<Promoted> {
  // A site that began as a replica may still have the hold of a new database, which ends here too.
  const { app } = site.access;
  if (migratedDatabases(app).length === 0 && initialDataOf(app).length === 0) return follow(site, order);
  const database = await site.client.database();
  // A restore that has not arrived may bring a hold, and a forced promotion is not checked again.
  const mayBeHeld = order.holdsMigrations || isHeld || (order.isForced && awaits === 'restore');
  const hold = holdReason(order.plan === undefined ? 'an earlier time' : timeText(order.plan.time));
  await database.holdMigrationCommand(mayBeHeld ? hold : undefined);
  await database.rerunMigrations();
  const promoted = await follow(site, order);
  if (mayBeHeld && !promoted.migrationsHeld) await database.holdMigrationCommand(undefined);
  return promoted;
}

/** Stores the order unless that has been done, and waits until this is the primary site. */
async function follow(site: Site, order: PromotionOrder): Promise<Promoted> {
  for (;;) {
    const request = await submitOrder(site, order);
    const { ended, result, warnings, hasLedger, isInexact } = request;
    for (const warning of warnings) site.target.notify(`warning: ${warning}`);
    requireNoFailure(request);
    if (ended === undefined || result === undefined) continue;
    await untilControllerIsPrimary(site);
    return { ...result, newLedgerOrigins: hasLedger && !result.lossless, inexact: isInexact === true };
  }
}

function requireNoFailure({ ended, problem }: StoredPromotion): void {
  if (problem !== undefined)
    throw new OperationError(`no site takes writes, and this one keeps trying to take over: ${problem}`);
  if (ended?.reason !== undefined)
    throw ended.isOutdated === true ? new OutdatedPromotion(ended.reason) : new OperationError(ended.reason);
}

/** Sends the order to the backup process and returns its state. It retries, because that process may be restarting. */
async function submitOrder(
  { access, target, progress }: Site,
  order: PromotionOrder,
): Promise<StoredPromotion> {
  let failure = '';
  const ask = (): Promise<StoredPromotion | undefined> =>
    access.run('site', { kind: 'promote', order }, progress).then(
      ({ promotion }) => promotion,
      (error: unknown) => {
        if (error instanceof UserError) throw error;
        failure = messageOf(error);
        progress(`waiting for the backup process: ${failure}`);
        return undefined;
      },
    );
  const promotion = await pollUntil(ask, { ...RESTART, signal: target.interrupted });
  if (promotion !== undefined) return promotion;
  throw new OperationError(`${failure}. ${CONTINUES_ADVICE}`);
}

/** Readiness alone proves nothing here, because a controller that still acts as a replica also reports ready. */
async function untilControllerIsPrimary({ client, target, progress }: Site): Promise<void> {
  progress('starting the application');
  const hasNoticed = async (): Promise<boolean> => (await client.status())?.backup?.site?.role === 'primary';
  if (!(await pollUntil(hasNoticed, { ...RESTART, interval: client.pace, signal: target.interrupted })))
    throw new OperationError(
      'this is the primary site now, but its controller has not noticed that. See: holdfast status',
    );
}
