/** `holdfast scale`, `restart` and `migrate run` request a change and show its progress. */
import { EXIT_FAILED, UserError } from '@holdfast/base';
import { counted } from '@holdfast/base/text';
import { connect, describeProblems, targetFlags, type AppClient } from '@holdfast/client';
import { restartOperation, scaleOperation, type Operation } from '@holdfast/client/operations';
import { isDecided, readinessOfParts, readinessOfRelease } from './operations/readiness.ts';
import { usersCutOff } from './operations/users-cut-off.ts';
import type { AppStatus, Status } from '@holdfast/engine/status';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { reportUnfinished } from './display/follow-rollout.ts';
import { follow, followRelease } from './display/follow.ts';
import { print, printJson } from './display/output.ts';
import { Progress } from './display/progress.ts';
import { printReleaseReport } from './display/release-report.ts';

export interface ChangeOptions extends CommonOptions {
  /** False returns as soon as the change has been requested. */
  readonly wait: boolean;
  /** Only for `restart`: the old instances stop before the new ones start. */
  readonly recreate?: boolean;
}

/** Takes arguments such as `login=3 community=4`. */
export async function scale(
  args: readonly string[],
  options: ChangeOptions,
  context: CommandContext,
): Promise<number> {
  const parsed = args.map(parseCount);
  const counts = Object.fromEntries(parsed);
  const twice = parsed.find(([service], index) => parsed.findIndex(([other]) => other === service) < index);
  if (twice !== undefined) throw new UserError(`${twice[0]} is named twice; give one number for it`);
  return perform(scaleOperation(counts), { about: Object.keys(counts), counts }, options, context);
}

export function restart(service: string, options: ChangeOptions, context: CommandContext): Promise<number> {
  return perform(
    restartOperation(service, options.recreate),
    { about: [service], isRelease: true },
    options,
    context,
  );
}

async function perform(
  operation: Operation<AppStatus | undefined>,
  scope: Pick<ChangeRequest, 'about' | 'counts' | 'isRelease'>,
  options: ChangeOptions,
  context: CommandContext,
): Promise<number> {
  const target = targetOf(options, context);
  const client = await connect(target);
  return change(options, context, { client, send: () => operation.run(client, target), ...scope });
}

export interface ChangeRequest {
  readonly client: AppClient;
  readonly send: () => Promise<AppStatus | undefined>;
  /** The services that the change affects. The default is all of them. */
  readonly about?: readonly string[];
  /** It may bring new code, so what users saw is reported and judged. */
  readonly isRelease?: boolean;
  /** The requested instance counts, by service. */
  readonly counts?: Readonly<Record<string, number>>;
}

/** @returns 0 when the application reaches the desired state, 1 when it does not */
export async function change(
  options: ChangeOptions,
  context: CommandContext,
  request: ChangeRequest,
): Promise<number> {
  const { client, send, about, isRelease = false } = request;
  const earlier = isRelease ? (await client.status())?.lastRelease : undefined;
  const first = await send();
  const status = options.wait ? await followChange(request, first, options, context) : first;
  if (options.json === true) printJson(context, status);
  if (!options.wait || status === undefined) return 0;
  const superseded = supersededBy(status, request);
  if (superseded !== undefined) {
    print(context, superseded, 'stderr');
    return EXIT_FAILED;
  }
  const own = { earlier, wayBack: `see why: holdfast logs${targetFlags(options)}` };
  const code = isRelease ? printReleaseReport(status, own, context) : 0;
  if (isDone(status, about) && !isRolledBack(status, request)) return code;
  return reportUnfinished('change', describeProblems(status, options), options, context);
}

/**
 * Shows progress, and reports users who lost their session to a drain timeout.
 * @param first the status when the change was requested
 */
async function followChange(
  { client, about, counts }: ChangeRequest,
  first: AppStatus | undefined,
  options: ChangeOptions,
  context: CommandContext,
): Promise<AppStatus | undefined> {
  const partsOf = counts === undefined ? readinessOfRelease : readinessOfParts;
  const progress = new Progress(context.stderr, targetFlags(options), partsOf);
  let before = first;
  const poll = async (): Promise<Status | undefined> => {
    const status = await client.status();
    if (status === undefined) return undefined;
    for (const [id, users] of usersCutOff(before, status, Date.now()))
      progress.note(`${id}: its drain timed out, and ${counted(users, 'user')} had to leave`);
    before = status;
    return status;
  };
  const until = (status: Status): boolean => isDecided(status, about);
  const settings = {
    progress,
    until,
    quit: context.interrupted,
    pace: client.pace,
    target: targetOf(options, context),
  };
  // A count applies to whichever version runs.
  return (
    (await (counts === undefined ? followRelease(poll, settings, first?.release) : follow(poll, settings))) ??
    first
  );
}

/** Detects that another command has requested a different count in the meantime. */
function supersededBy({ services }: Status, { counts = {} }: ChangeRequest): string | undefined {
  const others = services.filter(
    ({ name, wanted, held }) => held === undefined && (counts[name] ?? wanted) !== wanted,
  );
  const words = others.map(
    ({ name, wanted }) =>
      `${name} is to have ${counted(wanted, 'instance')} by now, not ${counts[name] ?? 0}`,
  );
  return words.length === 0 ? undefined : `Overtaken by another change: ${words.join(', ')}.`;
}

/** After a rollback the service is ready, but not with the version that was asked for. */
function isRolledBack({ problem, services }: AppStatus, { about = [], counts }: ChangeRequest): boolean {
  const own = services.filter(({ name }) => about.includes(name)).flatMap(({ instances }) => instances);
  return (
    counts === undefined &&
    problem !== undefined &&
    own.some(({ state, outdated }) => state === 'ready' && outdated === true)
  );
}

/** A failing service does not fail a change to another service. */
function isDone(status: Status, about: readonly string[] | undefined): boolean {
  if (status.state === 'ready') return true;
  return (
    about !== undefined && readinessOfParts(status).every((part) => part.done || !about.includes(part.name))
  );
}

function parseCount(text: string): [service: string, count: number] {
  const [, service, count] = /^([^=]+)=(\d{1,6})$/.exec(text) ?? [];
  if (service === undefined || count === undefined)
    throw new UserError(`"${text}" is not of the form SERVICE=NUMBER, such as login=3`);
  return [service, Number(count)];
}
