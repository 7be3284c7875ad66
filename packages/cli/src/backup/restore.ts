/** `holdfast restore` goes back to an earlier state, recovers a table, makes a staging copy, or brings an installation back. */
import { parseTarget, type RestorePlan, type RestoreTarget, type VolumeChoice } from '@holdfast/backup';
import { BUCKET_URLS, LOCATION_PATTERN } from '@holdfast/backup/options';
import { EXIT_FAILED, UserError } from '@holdfast/base';
import { counted, timeText } from '@holdfast/base/text';
import { connect, onPlatform, targetFlags } from '@holdfast/client';
import {
  describeRestarts,
  flagsOfCopy,
  inDatabase,
  migratorLogin,
  planDatabaseRestore,
  planRestore,
  planSecrets,
  type FinishedRestore,
  type PlannedRestore,
} from '@holdfast/client/backup';
import { recordRestore } from '../operations/record-restore.ts';
import type { CommandContext } from '../command.ts';
import { requireConsent } from '../consent.ts';
import { print, printJson } from '../display/output.ts';
import { StepProgress } from '../display/step-progress.ts';
import { readIdentities, type KeyOptions } from './backup.ts';
import {
  describeFailedOver,
  describeInexact,
  describePlan,
  describePoint,
  describePrepared,
  describeUndo,
  describeVolumes,
  inexactResult,
} from './describe-restore.ts';
import { restartAfterRestore } from './restart-after-restore.ts';

export interface RestoreOptions extends KeyOptions {
  readonly to?: string;
  readonly before?: string;
  /** Restores only this database, or names that of `table`. */
  readonly database?: string;
  readonly table?: string;
  readonly as?: string;
  readonly skipVolumes?: boolean;
  readonly secrets?: boolean;
  readonly registry?: string;
  readonly copyLogin?: boolean;
  readonly keep?: readonly string[];
  readonly into?: string;
  readonly from?: string;
  readonly endpoint?: string;
  readonly region?: string;
  /** False leaves the services running with what they have in memory. */
  readonly restart?: boolean;
  readonly yes?: boolean;
}

export async function restore(options: RestoreOptions, context: CommandContext): Promise<number> {
  requireUsable(options);
  const to = parseTarget(options, Date.now());
  const { database } = options;
  if (options.table !== undefined) return restoreTable(options.table, to, options, context);
  if (options.secrets === true) return restoreSecrets(to, options, context);
  const say = (text: string): void => print(context, text, options.json === true ? 'stderr' : 'stdout');
  using progress = new StepProgress(context);
  const request = { ...options, identities: await readIdentities(options, context) };
  const target = progress.targetOf(options);
  const planned =
    database === undefined
      ? await planRestore(target, to, request, progress.show)
      : await planDatabaseRestore(target, to, { ...request, database }, progress.show);
  const { plan, volumes, notes, restarts, isRebuild } = planned;
  const restartNotes = options.restart === false ? [] : describeRestarts(restarts);
  progress.pause();
  const isCopy = options.into !== undefined;
  for (const line of [
    ...describePlan(plan, isCopy, database),
    ...describeVolumes(volumes, plan),
    ...notes,
    ...restartNotes,
  ])
    say(line);
  if (options.yes !== true && losesSomething(planned, isCopy)) await requireConsent(context);

  const finished = await recordRestore(planned.apply(progress.show), plan.time, async (event) => {
    // A copy changes nothing in the application that the target names.
    if (!isCopy) await (await connect(progress.targetOf(options))).record(event);
  });
  progress.pause();
  for (const line of [...describeResult(finished, planned, options), ...describeCaveats(finished, options)])
    say(line);
  const reasons = { isDeclined: options.restart === false, migrationsHeld: finished.migrationsHeld };
  const restarted = await restartAfterRestore(restarts, reasons, progress.targetOf(options), say);
  progress.pause();
  if (options.json === true)
    printJson(context, {
      time: plan.time,
      undone: plan.transactions,
      volumes: restoredVolumes(planned),
      failedOver: plan.failedOver,
      ...finished,
    });
  return exitCodeOf(
    { ...plan, inexact: finished.inexact },
    isRebuild && !isCopy ? await start(options, context) : restarted,
  );
}

/** A script must not take other values than the application saw for a success. */
function exitCodeOf(
  { inexact, failedOver }: Record<'inexact', unknown> & Pick<RestorePlan, 'failedOver'>,
  started: number,
): number {
  return inexact === undefined && failedOver === undefined ? started : EXIT_FAILED;
}

function describeCaveats({ inexact, prepared = [] }: FinishedRestore, options: RestoreOptions): string[] {
  const flags = options.into === undefined ? targetFlags(options) : flagsOfCopy(options, options.into);
  return [...describePrepared(prepared, flags), ...(inexact === undefined ? [] : [inexactResult(inexact)])];
}

function restoredVolumes({ volumes }: PlannedRestore): readonly VolumeChoice[] {
  return volumes?.restored ?? [];
}

function requireUsable(options: RestoreOptions): void {
  const { to, before, table, as, into, keep, from, endpoint, region, secrets, registry, context } = options;
  const lacks = (given: unknown, needed: unknown): boolean => given !== undefined && needed === undefined;
  const mistakes: readonly (readonly [isMade: boolean, message: string])[] = [
    [
      [to, before, from, into, secrets].every((given) => given === undefined),
      'to which point? Give --to TIME, --before STATEMENT or --to latest. See: holdfast backup status',
    ],
    [lacks(as, table), '--as needs --table'],
    [lacks(keep, into), '--keep needs --into'],
    [
      table !== undefined && (into ?? from) !== undefined,
      '--table recovers into the running application from its own backup, so it takes no --into or --from',
    ],
    [
      options.database !== undefined && [into, from, secrets].some((given) => given !== undefined),
      '--database restores into the running application from its own backup, so it takes no --into, --from or --secrets',
    ],
    [lacks(endpoint ?? region, from), '--endpoint and --region need --from'],
    [
      secrets === true && [table, into, options.skipVolumes].some((given) => given !== undefined),
      '--secrets leaves the data as it is, so it takes no --table, --into or --skip-volumes',
    ],
    [lacks(registry, context), '--registry applies to a cluster; add --context NAME'],
    [!LOCATION_PATTERN.test(from ?? '.'), `--from is a folder, ${BUCKET_URLS}`],
  ];
  const mistake = mistakes.find(([isMade]) => isMade);
  if (mistake !== undefined) throw new UserError(mistake[1]);
}

/** A restore into an empty installation that gives up nothing needs no question. */
function losesSomething({ plan, notes }: PlannedRestore, isCopy: boolean): boolean {
  return (
    notes.length > 0 || (plan.inexact ?? plan.failedOver) !== undefined || (!isCopy && plan.transactions > 0)
  );
}

function describeResult(
  finished: FinishedRestore,
  planned: PlannedRestore,
  options: RestoreOptions,
): string[] {
  const { from, into, context } = options;
  if (into !== undefined) {
    const next =
      context === undefined
        ? `Start it on this machine: holdfast up --app ${into}`
        : `See: holdfast status --context ${context} --namespace ${into}`;
    return [`The copy is restored, and never writes to the original's archive. ${next}`];
  }
  const only = options.database === undefined ? '' : ` --database ${options.database}`;
  const flags = `${only}${options.skipVolumes === true ? ' --skip-volumes' : ''}${targetFlags(options)}`;
  return [
    `The database ${restoredVolumes(planned).length > 0 ? 'and the volumes are' : 'is'} restored.${from === undefined ? ` ${describeUndo(finished, flags)}` : ''}`,
    ...(finished.migrationsHeld ? [heldNote(options)] : []),
    ...finished.ledger.map(
      ({ log, lost, checkpoint }) =>
        `The log ${log} continues under a new origin, and ${lost}.${checkpoint === undefined ? '' : ` Its last checkpoint was:\n\n${checkpoint}`}`,
    ),
  ];
}

export function heldNote(options: RestoreOptions): string {
  return `That may have undone a migration, so pending migrations are held. Once they are correct, run: holdfast migrate resume${targetFlags(options)}`;
}

/** The result has been printed, so whatever starting prints goes to stderr. */
export function start(options: RestoreOptions, context: CommandContext): Promise<number> {
  // The option of the same name means something else to `up`.
  const { json, restart: _, ...where } = options;
  const output = json === true ? { ...context, stdout: context.stderr } : context;
  return onPlatform(
    { context: options.context },
    {
      machine: async () => (await import('../up.ts')).up({ ...where, detach: true }, output),
      cluster: async () => (await import('./follow-restore.ts')).followRestore(where, output),
    },
  );
}

async function restoreSecrets(
  to: RestoreTarget,
  options: RestoreOptions,
  context: CommandContext,
): Promise<number> {
  const say = (text: string): void => print(context, text, options.json === true ? 'stderr' : 'stdout');
  using progress = new StepProgress(context);
  const request = { ...options, identities: await readIdentities(options, context) };
  const planned = await planSecrets(progress.targetOf(options), to, request, progress.show);
  progress.pause();
  say(
    `The generated secrets and the backup key go back to ${timeText(planned.time)}, and your own secrets are set where they are missing. The data stays as it is.`,
  );
  if (planned.effect !== undefined) say(planned.effect);
  if (options.yes !== true) await requireConsent(context);
  await planned.apply(progress.show);
  progress.pause();
  say('The secrets are restored.');
  if (options.json === true) printJson(context, { time: planned.time });
  return start(options, context);
}

async function restoreTable(
  table: string,
  target: RestoreTarget,
  options: RestoreOptions,
  context: CommandContext,
): Promise<number> {
  const { as = `${table}_restored` } = options;
  using progress = new StepProgress(context);
  const client = await connect(progress.targetOf(options));
  const access = await client.backup();
  const { database } = options;
  const login = database === undefined ? undefined : await migratorLogin(client, database);
  const source = { identities: await readIdentities(options, context) };
  const plan = await access.run(
    'plan',
    { source, target: database === undefined ? target : inDatabase(target, database), isCopy: true },
    progress.show,
  );
  progress.pause();
  // The copy replaces nothing, so there is no need to ask.
  if (plan.inexact?.statements.some((one) => one.table === table) === true)
    print(context, describeInexact(plan).join('\n'), 'stderr');
  const failedOver = plan.failedOver === table ? table : undefined;
  if (failedOver !== undefined) print(context, describeFailedOver(failedOver), 'stderr');
  const restored = await access.run('table', { source, plan, table, as, login }, progress.show);
  const { rows, inexact } = typeof restored === 'number' ? { rows: restored, inexact: undefined } : restored;
  progress.pause();
  if (options.json === true) printJson(context, { time: plan.time, table: as, rows, inexact, failedOver });
  else
    print(
      context,
      `${as} has the ${counted(rows, 'row')} that ${table} had ${plan.before === undefined ? 'at ' : ''}${describePoint(plan)}. It has no foreign keys or triggers.`,
    );
  if (inexact !== undefined) print(context, inexactResult(inexact), 'stderr');
  return exitCodeOf({ inexact, failedOver }, 0);
}
