/** `up`: brings the application up, or brings a running one to what the file says now. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { dotenvClashes } from '../app/dotenv-clashes.ts';
import { OperationError, UserError } from '../base/errors.ts';
import { loadApp } from '../app/load.ts';
import type { App } from '../app/model.ts';
import { sleep } from '../base/sleep.ts';
import type { MachineControl } from '../controller/control.ts';
import type { NamedPhasePlan } from '../controller/plan.ts';
import type { Status } from '../controller/status.ts';
import { refuseOrphans } from '../platform/machine/orphans.ts';
import { controlSocket, stateFolder } from '../platform/machine/state-folder.ts';
import { openStateFolder } from '../platform/machine/open-state-folder.ts';
import { ownProgram } from '../base/own-program.ts';
import {
  ControllerLost,
  controlClient,
  NotRunning,
  requireStillRunning,
  unlessGone,
} from './control-client.ts';
import { follow } from './follow.ts';
import { lastLines } from './log-reader.ts';
import { describeProblems, EXIT_FAILED, EXIT_TAKEN, EXIT_USER, print, printJson, warn } from './output.ts';
import { isDecided, Progress } from './progress.ts';
import { renderPlan } from './render-plan.ts';
import { painter } from './render-status.ts';
import type { RunningApplication } from './running-application.ts';
import { removedText, type ApplicationPlace } from './application-place.ts';
import { runningMismatch } from './running-version.ts';
import { schemaHint } from './schema-hint.ts';
import { shellValues } from './shell-values.ts';
import { showOutput } from './show-output.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

export interface UpOptions extends CommonOptions {
  readonly detach?: boolean;
  readonly dryRun?: boolean;
  /** Replaces all instances of a running application once the file is active, so that they load new code. */
  readonly restart?: boolean;
}

interface Target extends ApplicationPlace {
  readonly app: App;
}

/** Without this bound V8 grows the young generation to 50 MB, although a controller allocates little. */
const CONTROLLER_FLAGS = ['--max-semi-space-size=2'];
/** The polling interval for the controller, in ms. */
const LOOK_INTERVAL = 80;
/** How long a controller that holds the lock may take to respond, in ms. */
const CONTROLLER_TIMEOUT = 15_000;
/** Beyond the longest `health.start` of the file: how long `up --detach` waits until it reports; ms. */
const DETACH_GRACE = 60_000;

/** @returns the exit code */
export async function up(options: UpOptions, context: VerbContext): Promise<number> {
  const { app, file, folder } = await loadApp(options.app, context.cwd);
  const target: Target = { app, file, folder, state: stateFolder(folder), shell: context.env };
  for (const clash of await dotenvClashes(app, folder)) warn(context, clash);
  if (options.dryRun === true) return showPlan(target, options, context);
  if (options.detach === true) return upDetached(target, options, context);
  // Two thirds of all modules are the controller's, which `--detach` would load once here and once there.
  const { runApplication } = await import('./running-application.ts');
  const running = await runApplication(target);
  return running === undefined
    ? applyToRunning(target, options, context)
    : foreground(running, target, { options, context });
}

async function showPlan(target: Target, options: UpOptions, context: VerbContext): Promise<number> {
  const { planApplication } = await import('./running-application.ts');
  const phases = (await planApplication(target)) ?? (await previewRunning(target, context));
  if (options.json === true) printJson(context, phases);
  else print(context, renderPlan(phases, painter(context.stdout)));
  return 0;
}

async function previewRunning(target: Target, context: VerbContext): Promise<readonly NamedPhasePlan[]> {
  const mismatch = await runningMismatch(target.state);
  if (mismatch !== undefined)
    warn(
      context,
      `${mismatch.found}; ${mismatch.remedy}. This plan is the running controller's, which may not know every key of the file.`,
    );
  return clientOf(target).preview(shellValues(target));
}

async function foreground(
  running: RunningApplication,
  target: Target,
  { options, context }: { options: UpOptions; context: VerbContext },
): Promise<number> {
  const progress = new Progress(context.stderr);
  const forget = running.onEvent(({ kind, part, text }) => {
    if (kind === 'problem') progress.note(`${part}: ${text}`);
  });
  const over = new AbortController();
  void running.ended.then(() => over.abort());
  const quit = AbortSignal.any([over.signal, context.interrupted]);
  await follow(() => Promise.resolve(running.status()), {
    progress,
    until: isDecided,
    quit,
    pace: LOOK_INTERVAL,
  });
  forget();
  const status = running.status();
  if (!quit.aborted && status !== undefined) {
    // What fails is told and tried again; the rest runs on, and its output tells more.
    await report(status, target, { options, context });
    if (options.json !== true) print(context, 'Ctrl-C ends everything.\n');
    await showOutput(target.state.logs, running, { context, quit });
  }
  if (context.interrupted.aborted) print(context, '\nEnding; Ctrl-C again ends it by force.', 'stderr');
  await running.end((text) => print(context, text, 'stderr'), context.hurried);
  const ending = await running.ended;
  if (ending.kind === 'removed') throw new OperationError(removedText(target.folder));
  if (ending.kind !== 'moved') return 0;
  print(context, `The application goes on in ${ending.folder}.`, 'stderr');
  return up({ ...options, app: join(ending.folder, basename(target.file)) }, context);
}

/** The controller in a process of its own; this one ends once the application is up. */
async function upDetached(target: Target, options: UpOptions, context: VerbContext): Promise<number> {
  await refuseOrphans(target.state);
  await openStateFolder(target.state);
  const client = clientOf(target);
  const started = (await isRunning(client)) ? undefined : await startController(target);
  if (started === undefined) return applyToRunning(target, options, context);
  const limit = AbortSignal.timeout(
    DETACH_GRACE + Math.max(...target.app.services.map((s) => s.health.start)),
  );
  const quit = AbortSignal.any([limit, context.interrupted, started.gone]);
  const progress = new Progress(context.stderr);
  const status = await follow(() => statusOf(client), {
    progress,
    until: isDecided,
    quit,
    pace: LOOK_INTERVAL,
  });
  // Another `up` was faster with the lock: this one asks it instead.
  if (started.wasTaken()) return applyToRunning(target, options, context);
  if (started.gone.aborted) throw await started.why();
  if (status === undefined)
    throw new OperationError('the controller does not say how it is; see .holdfast/logs/controller.log');
  return report(status, target, { options, context });
}

async function applyToRunning(target: Target, options: UpOptions, context: VerbContext): Promise<number> {
  const client = clientOf(target);
  await reachController(client, context.interrupted);
  // A new controller has just read the file, and must not run a migration command a second time.
  if (!(await upgradeController(target, context)))
    await client.apply(shellValues(target)).catch(requireStillRunning);
  const progress = new Progress(context.stderr);
  const limit = AbortSignal.timeout(
    DETACH_GRACE + Math.max(...target.app.services.map((s) => s.health.start)),
  );
  const quit = AbortSignal.any([limit, context.interrupted]);
  const look = (): Promise<Status | undefined> => client.status().catch(requireStillRunning);
  const settled = (): Promise<Status | undefined> =>
    follow(look, { progress, until: isDecided, quit, pace: LOOK_INTERVAL });
  let status = await settled();
  // New code may need what its migrations bring.
  const isInForce = status !== undefined && ['applied', 'none'].includes(status.migrations.state);
  if (options.restart === true && isInForce) {
    for (const { name } of target.app.services) await client.restart(name).catch(requireStillRunning);
    status = await settled();
  }
  if (status === undefined) throw new OperationError('the running application does not say how it is');
  if (options.json !== true && isInForce) print(context, appliedWords(options, status), 'stderr');
  return report(status, target, { options, context });
}

/** Replaces a controller that runs other code. @returns whether this command has started the one that runs now */
async function upgradeController(target: Target, context: VerbContext): Promise<boolean> {
  const client = clientOf(target);
  const shell =
    (await runningMismatch(target.state)) &&
    (await (await import('./replace-controller.ts')).stopOutdatedController(target, context));
  const started = shell && (await startController({ ...target, shell }));
  if (started !== undefined) {
    const quit = AbortSignal.any([started.gone, context.interrupted, AbortSignal.timeout(DETACH_GRACE)]);
    while (!quit.aborted && (await statusOf(client)) === undefined) await sleep(LOOK_INTERVAL);
    if (!started.gone.aborted) return true;
    if (!started.wasTaken()) {
      warn(context, 'the services run on without a controller until holdfast up succeeds');
      throw await started.why();
    }
  }
  // Another `up` may be replacing it just now.
  await reachController(client, context.interrupted);
  return false;
}

function appliedWords({ restart }: UpOptions, { state }: Status): string {
  const file = 'It runs already; what changed in the file is in force';
  if (restart === true)
    return state === 'ready'
      ? `${file}, and every instance was replaced.`
      : `${file}, but not every instance could be replaced yet.`;
  return `${file}. Instances read their code when they start; if that has changed: holdfast up --restart`;
}

async function report(
  status: Status,
  { state }: Target,
  { options, context }: { options: UpOptions; context: VerbContext },
): Promise<number> {
  announce(status, options, context);
  if (status.state === 'ready') return 0;
  print(context, describeProblems(status), 'stderr');
  const lastOutput = async (id: string, lines: number): Promise<string[]> =>
    (await lastLines(state.logs, id, lines)).map(({ text }) => text);
  const hint = await schemaHint(status, lastOutput);
  if (hint !== undefined) print(context, hint, 'stderr');
  return EXIT_FAILED;
}

function announce(status: Status, options: UpOptions, context: VerbContext): void {
  if (options.json === true) printJson(context, status);
  else print(context, `\n${painter(context.stdout)('bold', status.url ?? 'no routes')}\n`);
}

interface StartedController {
  /** Aborted when it has ended. */
  readonly gone: AbortSignal;
  /** It has ended because another one runs the application. */
  wasTaken(): boolean;
  /** Why it has ended. */
  why(): Promise<Error>;
}

async function startController(target: Target): Promise<StartedController> {
  const log = await open(target.state.controllerLog, 'a', 0o600);
  const { size } = await log.stat();
  const child = spawn(
    process.execPath,
    [...CONTROLLER_FLAGS, ownProgram, 'controller', '--app', target.file],
    {
      cwd: target.folder,
      detached: true,
      stdio: ['ignore', log.fd, log.fd],
      env: target.shell,
    },
  );
  const spawned = once(child, 'spawn');
  const gone = new AbortController();
  child.once('exit', () => gone.abort());
  await spawned;
  await log.close();
  child.unref();
  const why = async (): Promise<Error> => {
    if (child.signalCode !== null) return new ControllerLost();
    const file = await open(target.state.controllerLog);
    try {
      const text = (await file.readFile('utf8')).slice(size).trim();
      const words = text === '' ? 'the controller ended at once' : text;
      return child.exitCode === EXIT_USER
        ? new UserError(words.replace(/^holdfast: /, ''))
        : new OperationError(words);
    } finally {
      await file.close();
    }
  };
  return { gone: gone.signal, wasTaken: () => child.exitCode === EXIT_TAKEN, why };
}

async function reachController(client: MachineControl, interrupted: AbortSignal): Promise<void> {
  const limit = AbortSignal.any([AbortSignal.timeout(CONTROLLER_TIMEOUT), interrupted]);
  while (!(await isRunning(client))) {
    if (limit.aborted)
      throw new OperationError(
        `another controller holds the application but has not answered for ${CONTROLLER_TIMEOUT / 1000} s`,
      );
    await sleep(LOOK_INTERVAL);
  }
}

async function isRunning(client: MachineControl): Promise<boolean> {
  return (await client.status().then(() => true, unlessGone)) ?? false;
}

async function statusOf(client: MachineControl): Promise<Status | undefined> {
  try {
    return await client.status();
  } catch (error) {
    if (error instanceof NotRunning) return undefined;
    throw error;
  }
}

function clientOf({ state }: Target): MachineControl {
  return controlClient(controlSocket(state));
}
