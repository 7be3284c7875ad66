/** `holdfast site follow`, `status` and `promote`, and the comparison of a replica site. */
import { parseTarget, type RestoreTarget } from '@holdfast/backup';
import { BUCKET_URLS, LOCATION_PATTERN } from '@holdfast/backup/options';
import {
  describeBlockers,
  describePromotion,
  forcedLoss,
  SESSIONS_STAY,
  siteFacts,
} from '@holdfast/backup/site';
import { EXIT_FAILED, UserError, withTargetFlags } from '@holdfast/base';
import { counted, timeText } from '@holdfast/base/text';
import { connect, targetFlags } from '@holdfast/client';
import {
  beginFollowing,
  compareSite,
  OutdatedPromotion,
  planFollow,
  planPromotion,
  siteReport,
  type PlannedPromotion,
  type Promoted,
  type SiteReport,
} from '@holdfast/client/backup';
import { type CommandContext, type CommonOptions, targetOf } from '../command.ts';
import { StepProgress } from '../display/step-progress.ts';
import { heldNote, type RestoreOptions, start } from '../backup/restore.ts';
import { requireConsent } from '../consent.ts';
import { printJson, print } from '../display/output.ts';
import { readIdentities, type KeyOptions } from '../backup/backup.ts';
import { followRestore } from '../backup/follow-restore.ts';
import { describePlan } from '../backup/describe-restore.ts';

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
  const unchecked = ['To check that this site could serve then: holdfast site status'];
  return showStatus({ status, blockers: [], unchecked }, options, context);
}

/** @returns 0 for a primary site whose backups work, and for a replica that follows and could take over */
export async function siteStatus(options: CommonOptions, context: CommandContext): Promise<number> {
  return showStatus(await siteReport(targetOf(options, context)), options, context);
}

function showStatus(report: SiteReport, options: CommonOptions, context: CommandContext): number {
  const { status, blockers, unchecked } = report;
  const { site = { role: 'unknown' }, state, problem, progress } = status;
  const promotion = report.promotion && describePromotion(report.promotion);
  const facts = [...siteFacts(site, Date.now()), ...(promotion ? [['promotion', promotion] as const] : [])];
  const lines = [
    ...[problem, progress].filter((text) => text !== undefined),
    ...facts.map(([label, text]) => `${label.padEnd(9)} ${text}`),
    ...(site.state === 'following' ? ['', ...outlook(report), forcedLoss(site)] : []),
  ];
  const ready = state === 'ready' && blockers.length === 0;
  if (options.json === true) printJson(context, { ...site, ready, problem, blockers, unchecked, promotion });
  else print(context, withTargetFlags(lines.join('\n'), targetFlags(options)));
  return ready ? 0 : EXIT_FAILED;
}

function outlook({ blockers, unchecked }: SiteReport): string[] {
  if (blockers.length > 0) return describeBlockers(blockers);
  return [`A planned promotion loses nothing that is backed up. ${SESSIONS_STAY}`, ...unchecked];
}

/** @returns 0 once this site serves */
export async function sitePromote(options: PromoteOptions, context: CommandContext): Promise<number> {
  const { json, force: _, ...where } = options;
  const output = json === true ? { ...context, stdout: context.stderr } : context;
  const promoted = await promote(options, output);
  print(
    output,
    promoted === undefined ? 'This is the primary site already.' : describePromoted(promoted, options),
  );
  if (json === true) printJson(context, { promoted: promoted !== undefined, ...promoted });
  // An interruption ends the waiting without a failure, but this site does not serve yet.
  if ((await followRestore(where, output, 0)) !== 0 || context.interrupted.aborted) return EXIT_FAILED;
  print(output, 'This site serves. Point your DNS here.');
  return promoted?.inexact === true ? EXIT_FAILED : 0;
}

/** A primary site that keeps changing, as during a backfill, is not waited for. */
const MOST_PLANS = 4;

/** Returns undefined if this is the primary site already. */
async function promote(options: PromoteOptions, context: CommandContext): Promise<Promoted | undefined> {
  const to = earlierPoint(options);
  const isForced = options.force === true;
  const request = { identities: await readIdentities(options, context), isForced, to };
  using progress = new StepProgress(context);
  const target = progress.targetOf(options);
  let agreed: string | undefined;
  for (let plans = 1; ; plans += 1) {
    const planned = await planPromotion(target, request, progress.show);
    if (planned === undefined) return undefined;
    progress.pause();
    if (planned.caveats.join() !== agreed) await announce(planned, options, context);
    agreed = planned.caveats.join();
    try {
      return await planned.apply();
    } catch (error) {
      if (!(error instanceof OutdatedPromotion) || plans === MOST_PLANS) throw error;
      target.notify(`Checking again, because ${error.message}.`);
    }
  }
}

function earlierPoint(options: PromoteOptions): RestoreTarget | undefined {
  const target = parseTarget(options, Date.now());
  return target.kind === 'latest' ? undefined : target;
}

async function announce(
  { status: { site }, isUnderWay, plan, caveats }: PlannedPromotion,
  { force, yes }: PromoteOptions,
  context: CommandContext,
): Promise<void> {
  if (isUnderWay)
    return print(
      context,
      `Following the promotion${plan ? ` to ${timeText(plan.time)}` : ''} that is under way.`,
    );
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
    `This is the primary site now, with ${lossless ? 'every write of the former one' : `the data of ${timeText(time)}`}.`,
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
