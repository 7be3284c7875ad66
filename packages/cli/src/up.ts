/** `holdfast up` starts an application on this machine, or applies the file to one that is running. */
import { basename, join } from 'node:path';
import { EXIT_FAILED, messageOf, OperationError } from '@holdfast/base';
import { withSmallHeap } from '@holdfast/base/processes';
import { duration, shellWord, unquoted } from '@holdfast/base/text';
import { describeProblems } from '@holdfast/client';
import { schemaHint } from './operations/schema-hint.ts';
import type { NamedPhasePlan } from '@holdfast/engine';
import { componentOfStep, describeStep } from '@holdfast/engine/platform';
import type { AppStatus, ReleaseReport, Status } from '@holdfast/engine/status';
import { LocalApp } from '@holdfast/machine';
import type { RunningApplication } from '@holdfast/machine/daemons';
import { AWAITS_RESTART } from '@holdfast/mariadb-ha/status';
import { settleBackup } from './backup/settle-backup.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { printBackupWarnings } from './display/backup-warnings.ts';
import { follow, followRelease } from './display/follow.ts';
import { print, printJson } from './display/output.ts';
import { Progress } from './display/progress.ts';
import { printReleaseReport } from './display/release-report.ts';
import { painter, type Paint } from './display/render-status.ts';
import { showOutput } from './display/show-output.ts';
import { followFirstStart } from './display/follow-first-start.ts';

export interface UpOptions extends CommonOptions {
  readonly detach?: boolean;
  readonly dryRun?: boolean;
  /** Replaces all instances of a running application as part of the release, so that they load new code. */
  readonly restart?: boolean;
  /** Stops the old instances of every changed service before a new one starts. */
  readonly recreate?: boolean;
}

interface UpCall {
  readonly local: LocalApp;
  readonly options: UpOptions;
  readonly context: CommandContext;
}

export async function up(options: UpOptions, context: CommandContext): Promise<number> {
  const local = await LocalApp.load(targetOf(options, context));
  const call = { local, options, context };
  if (options.dryRun === true) return showPlan(call);
  await local.requestRecreate(options.recreate === true);
  if (options.detach === true) return detached(call);
  // The controller is two thirds of all modules, so `--detach` does not load it in this process as well.
  const { runApplication } = await withSmallHeap(import('./lazy/running-application.ts'));
  const running = await runApplication(local.setup, { hasNewCode: options.restart === true });
  return running === undefined ? applyToRunning(call) : foreground(running, call);
}

async function showPlan({ local, options, context }: UpCall): Promise<number> {
  const phases = await local.plan(options.recreate === true);
  if (options.json === true) printJson(context, phases);
  else print(context, renderPlan(phases, painter(context.stdout)));
  return 0;
}

async function foreground(running: RunningApplication, call: UpCall): Promise<number> {
  const { local, options, context } = call;
  const progress = new Progress(context.stderr);
  const forget = running.onEvent(({ kind, part, text }) => {
    if (kind === 'problem') progress.note(`${part}: ${unquoted(text)}`);
  });
  const over = new AbortController();
  void running.ended.then(() => over.abort());
  const quit = AbortSignal.any([over.signal, context.interrupted]);
  const target = targetOf(options, context);
  await followFirstStart(
    (until) =>
      follow(() => Promise.resolve(running.status()), { progress, until, quit, pace: local.pace, target }),
    target,
    context,
    // This process is the controller, so it goes on after a failed import as after any other failure.
  ).catch((error: unknown) => print(context, messageOf(error), 'stderr'));
  forget();
  const status = running.status();
  if (!quit.aborted && status !== undefined) {
    // A failure is reported and retried. Everything else keeps running, and the output shows more.
    await report(status, call);
    if (options.json !== true) print(context, 'Ctrl-C stops everything.\n');
    await showOutput(local, running, { context, quit });
  }
  if (context.interrupted.aborted) print(context, '\nStopping; press Ctrl-C again to force it.', 'stderr');
  await running.end((text) => print(context, text, 'stderr'), context.hurried);
  const exit = await running.ended;
  if (exit.kind === 'removed')
    throw (await import('./lazy/running-application.ts')).removedError(local.setup.folder);
  if (exit.kind !== 'moved') return 0;
  print(context, `The application continues in ${exit.folder}.`, 'stderr');
  return up({ ...options, app: join(exit.folder, basename(local.setup.file)) }, context);
}

/** Starts the controller as a background process, and returns once the application is up. */
async function detached(call: UpCall): Promise<number> {
  const { local } = call;
  const started = await local.start();
  if (started === undefined) return applyToRunning(call);
  const status = await followUp(call, () => local.startingStatus(started), { gone: started.gone });
  // Another `up` got the lock first, so its controller gets the file instead.
  if (started.wasTaken()) return applyToRunning(call);
  if (started.gone.aborted) throw await started.why();
  // The controller starts with the release that was rolled back, and only a restart tries that again.
  return call.options.restart === true && status?.problem !== undefined
    ? applyToRunning(call)
    : report(status, call);
}

async function applyToRunning(call: UpCall): Promise<number> {
  const { local, options, context } = call;
  const { release, earlierReport } = await local.apply(options.restart === true, options.recreate === true);
  const status = await followUp(call, () => local.status(), { release });
  if (options.json !== true && status !== undefined && isActive(status))
    print(context, describeApplied(options, status.state === 'ready'), 'stderr');
  return report(status, call, earlierReport);
}

function followUp(
  { local, options, context }: UpCall,
  poll: () => Promise<AppStatus | undefined>,
  {
    release,
    gone = context.interrupted,
  }: { readonly release?: string | undefined; readonly gone?: AbortSignal },
): Promise<AppStatus | undefined> {
  const target = targetOf(options, context);
  return followFirstStart(
    async (until) => {
      using stalled = local.startLimit();
      const quit = AbortSignal.any([stalled.signal, context.interrupted, gone]);
      const progress = new Progress(context.stderr);
      const status = await followRelease(poll, { progress, until, quit, pace: local.pace, target }, release);
      if (stalled.signal.aborted && (status === undefined || !until(status)))
        print(
          context,
          `No progress for ${duration(local.longestStall)}; the controller keeps trying.`,
          'stderr',
        );
      return status;
    },
    target,
    context,
  );
}

function isActive({ migrations, problem }: AppStatus): boolean {
  return problem === undefined && ['applied', 'none'].includes(migrations.state);
}

function describeApplied({ restart }: UpOptions, isReady: boolean): string {
  const file = 'The application was already running; the changes in the file are applied';
  if (restart !== true)
    return `${file}. Instances read their code when they start; if that has changed: holdfast up --restart`;
  return isReady
    ? `${file}, and every instance was replaced.`
    : `${file}, but not every instance could be replaced yet.`;
}

function nextCommands({ database }: Status, { app }: UpOptions): string {
  const which = app === undefined ? '' : ` --app ${shellWord(app)}`;
  const watch = `To watch it in a browser: holdfast dashboard${which}`;
  return database.members?.some(({ warnings }) => warnings?.includes(AWAITS_RESTART)) === true
    ? `Some database servers have yet to restart, one at a time, which closes open connections. To follow it: holdfast status${which}\n${watch}`
    : watch;
}

/** @param earlier the report of the release before this command */
async function report(found: Status | undefined, call: UpCall, earlier?: ReleaseReport): Promise<number> {
  const code = await reportState(found, call);
  const wayBack = 'restore the previous code and file, then: holdfast up --detach --restart';
  return Math.max(code, printReleaseReport(found, { earlier, wayBack }, call.context));
}

async function reportState(found: Status | undefined, { local, options, context }: UpCall): Promise<number> {
  if (found === undefined)
    throw new OperationError('the controller has not reported a status; see .holdfast/logs/controller.log');
  const status = await settleBackup(found, options, context);
  if (options.json === true) printJson(context, status);
  else print(context, `\n${painter(context.stdout)('bold', status.url ?? 'no routes')}\n`);
  if (options.json !== true && status.state === 'ready')
    print(context, nextCommands(status, options), 'stderr');
  printBackupWarnings(status, options, context);
  if (status.state === 'ready') {
    if (status.router.problem !== undefined) print(context, `router: ${status.router.problem}`, 'stderr');
    return 0;
  }
  print(context, describeProblems(status), 'stderr');
  const hint = await schemaHint(status, (id, count) => local.lastLines(id, count));
  if (hint !== undefined) print(context, hint, 'stderr');
  return EXIT_FAILED;
}

function renderPlan(phases: readonly NamedPhasePlan[], paint: Paint): string {
  const lines = phases.flatMap((phase) => [
    paint('bold', phase.name),
    ...phase.steps.map((step) => `  ${paint('green', '+')} ${componentOfStep(step)}: ${describeStep(step)}`),
    ...phase.waiting.map(({ part, reason }) => `  ${paint('yellow', '…')} ${part}: ${reason}`),
    ...(phase.steps.length + phase.waiting.length === 0 ? [paint('dim', '  nothing to do')] : []),
  ]);
  return lines.join('\n');
}
