/** `holdfast site follow`, `status` and `promote`, and the comparison of a replica site. */
import { forcedLoss, SESSIONS_STAY, siteFacts } from '../../backup/site/site-text.ts';
import {
  planFollow,
  compareSite,
  type PlannedPromotion,
  planPromotion,
  type Promoted,
  siteRequest,
  beginFollowing,
} from '../../client/backup/site.ts';
import { type CommandContext, type CommonOptions, targetOf } from '../command.ts';
import { timeText, counted } from '../../base/format.ts';
import type { BackupStatus } from '../../backup/report.ts';
import { EXIT_FAILED, UserError } from '../../base/errors.ts';
import { StepProgress } from '../display/step-progress.ts';
import { requireConsent, heldNote, type RestoreOptions, start } from './restore.ts';
import { printJson, print } from '../display/output.ts';
import { connect } from '../../client/connect.ts';
import { readIdentities, type KeyOptions } from './backup.ts';
import { withTargetFlags } from '../../base/advice.ts';
import { targetFlags } from '../../client/problems.ts';
import { BUCKET_URLS, LOCATION_PATTERN } from '../../app/backup-location.ts';
import { followRestore } from './follow-restore.ts';
import { describePlan } from './describe-restore.ts';
import { parseTarget, type RestoreTarget } from '../../backup/restore/restore-target.ts';

export type FollowOptions = KeyOptions & Pick<RestoreOptions, 'from' | 'registry' | 'copyLogin' | 'yes'>;

export interface PromoteOptions extends KeyOptions, Pick<RestoreOptions, 'to' | 'before' | 'yes'> {
  readonly force?: boolean;
}

export async function siteFollow(options: FollowOptions, context: CommandContext): Promise<number> {
  if (!LOCATION_PATTERN.test(options.from ?? '.')) throw new UserError(`--from is a folder, ${BUCKET_URLS}`);
  using progress = new StepProgress(context);
  const target = progress.targetOf(options);
  const planned = await planFollow(
    target,
    { ...options, identities: await readIdentities(options, context) },
    progress.show,
  );
  progress.pause();
  if (planned.setsDataAside) {
    print(
      context,
      "This site gets the primary site's secrets. Rows and files that are not from the archive are set aside, and kept.",
      'stderr',
    );
    if (options.yes !== true) await requireConsent(context, 'Follow?', 'its data was not changed');
  }
  await planned.apply();
  progress.pause();
  const started = await start(options, context);
  if (started !== 0) return started;
  const status = await beginFollowing(target, progress.show);
  progress.pause();
  return showStatus(status, options, context);
}

/** @returns 0 for a primary site whose backups work, and for a replica that follows */
export async function siteStatus(options: CommonOptions, context: CommandContext): Promise<number> {
  const target = targetOf(options, context);
  const { status } = await siteRequest(await (await connect(target)).backup(), { kind: 'status' }, target);
  return showStatus(status, options, context);
}

function showStatus(
  { site = { role: 'unknown' }, state, problem, progress }: BackupStatus,
  options: CommonOptions,
  context: CommandContext,
): number {
  const lines = [
    ...[problem, progress].filter((text) => text !== undefined),
    ...siteFacts(site, Date.now()).map(([label, text]) => `${label.padEnd(9)} ${text}`),
    ...(site.state === 'following'
      ? ['', `A planned promotion loses nothing that is backed up. ${SESSIONS_STAY}`, forcedLoss(site)]
      : []),
  ];
  if (options.json === true) printJson(context, { ...site, ready: state === 'ready', problem });
  else print(context, withTargetFlags(lines.join('\n'), targetFlags(options)));
  return state === 'ready' ? 0 : EXIT_FAILED;
}

export async function sitePromote(options: PromoteOptions, context: CommandContext): Promise<number> {
  const { json, force: isForced = false, ...where } = options;
  const output = json === true ? { ...context, stdout: context.stderr } : context;
  const to = earlierPoint(options);
  using progress = new StepProgress(context);
  const planned = await planPromotion(
    progress.targetOf(options),
    { identities: await readIdentities(options, context), isForced, to },
    progress.show,
  );
  progress.pause();
  if (planned !== undefined) await announce(planned, options, output);
  const promoted = await planned?.apply();
  progress.pause();
  print(
    output,
    promoted === undefined ? 'This is the primary site already.' : describePromoted(promoted, options),
  );
  if (json === true) printJson(context, { promoted: promoted !== undefined, ...promoted });
  const started = await followRestore(where, output, 0);
  return promoted?.inexact === true ? EXIT_FAILED : started;
}

function earlierPoint(options: PromoteOptions): RestoreTarget | undefined {
  const target = parseTarget(options, Date.now());
  return target.kind === 'latest' ? undefined : target;
}

async function announce(
  { status: { site }, plan, caveats }: PlannedPromotion,
  { force, yes }: PromoteOptions,
  context: CommandContext,
): Promise<void> {
  const losses = [
    ...caveats,
    ...(plan === undefined ? [] : describePlan(plan, false)),
    ...(force === true && site !== undefined
      ? [`${forcedLoss(site)} If that site still runs, it takes writes until it reaches the store.`]
      : []),
  ];
  print(context, [...losses, SESSIONS_STAY].join('\n'));
  if (losses.length > 0 && yes !== true) await requireConsent(context, 'Promote?', 'nothing was changed');
}

function describePromoted(
  { lossless, time, newLedgerOrigins, migrationsHeld }: Promoted,
  options: PromoteOptions,
): string {
  return [
    `This is the primary site now, with ${lossless ? 'every write of the former one' : `the data of ${timeText(time)}`}. Point your DNS here.`,
    ...(newLedgerOrigins
      ? ["The ledger's logs continue under new origins, because later receipts may be lost."]
      : []),
    ...(migrationsHeld ? [heldNote(options)] : []),
  ].join('\n');
}

/** `database verify --site`. */
export async function verifySite(options: CommonOptions, context: CommandContext): Promise<number> {
  using progress = new StepProgress(context);
  const target = progress.targetOf(options);
  const comparison = await compareSite(await (await connect(target)).backup(), target, progress.show);
  progress.pause();
  const { time, rows, differences } = comparison;
  const verdict =
    differences.length === 0
      ? `This site has the same definitions and ${counted(rows, 'row')} as a restore to ${timeText(time)}.`
      : 'This site differs from a restore, so it starts again from a base backup.';
  if (options.json === true)
    printJson(context, { state: differences.length === 0 ? 'equal' : 'differs', ...comparison });
  else print(context, [...differences, verdict].join('\n'));
  return differences.length === 0 ? 0 : EXIT_FAILED;
}
