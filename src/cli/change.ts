/** `holdfast scale`, `restart` and `migrate run` request a change and show its progress. */
import { UserError } from '../base/errors.ts';
import { counted } from '../base/format.ts';
import type { ApplicationControl, ShownStatus } from '../controller/control.ts';
import type { Status } from '../controller/status.ts';
import { requireStillRunning } from './control-client.ts';
import { follow } from './follow.ts';
import { describeProblems, EXIT_FAILED, placeFlags, print, printJson } from './output.ts';
import { isDecided, partsOf, Progress } from './progress.ts';
import { usersSentAway } from './users-sent-away.ts';
import { controlOf, requireRunning } from './verb-context.ts';
import { type CommonOptions, type VerbContext } from './verb.ts';

export interface ChangeOptions extends CommonOptions {
  /** False returns as soon as the change has been requested. */
  readonly wait: boolean;
}

/** Takes arguments such as `login=3 community=4`. */
export async function scale(
  wishes: readonly string[],
  options: ChangeOptions,
  context: VerbContext,
): Promise<number> {
  const parsed = wishes.map(parseWish);
  const counts = Object.fromEntries(parsed);
  const twice = parsed.find(([service], index) => parsed.findIndex(([other]) => other === service) < index);
  if (twice !== undefined) throw new UserError(`${twice[0]} is there twice; say one number for it`);
  return change(options, context, {
    ask: (control) => control.scale(counts),
    about: Object.keys(counts),
    counts,
  });
}

export async function restart(
  service: string,
  options: ChangeOptions,
  context: VerbContext,
): Promise<number> {
  return change(options, context, { ask: (control) => control.restart(service), about: [service] });
}

export interface Wish {
  readonly ask: (control: ApplicationControl) => Promise<ShownStatus | undefined>;
  /** The services that the change affects. The default is all of them. */
  readonly about?: readonly string[];
  /** The requested instance counts, by service. */
  readonly counts?: Readonly<Record<string, number>>;
}

/** @returns 0 when the application reaches the desired state, 1 when it does not */
export async function change(options: ChangeOptions, context: VerbContext, wish: Wish): Promise<number> {
  const { ask, about } = wish;
  const control = await controlOf(options, context);
  let status = await ask(control).catch(requireRunning(options, context));
  if (options.wait) status = (await followChange(control, status, { about, context })) ?? status;
  if (options.json === true) printJson(context, status);
  if (!options.wait || status === undefined) return 0;
  const overtaken = overtakenBy(status, wish);
  if (overtaken !== undefined) {
    print(context, overtaken, 'stderr');
    return EXIT_FAILED;
  }
  if (isDone(status, about)) return 0;
  if (context.interrupted.aborted) {
    print(context, `It goes on without you; see: holdfast status${placeFlags(options)}`, 'stderr');
    return 0;
  }
  print(context, describeProblems(status, options), 'stderr');
  return EXIT_FAILED;
}

interface Followed {
  readonly about: readonly string[] | undefined;
  readonly context: VerbContext;
}

/**
 * Shows progress, and reports users who lost their session to a drain timeout.
 * @param first the status when the change was requested
 */
async function followChange(
  control: ApplicationControl,
  first: Status | undefined,
  { about, context }: Followed,
): Promise<Status | undefined> {
  const progress = new Progress(context.stderr);
  let before = first;
  const look = async (): Promise<Status | undefined> => {
    const status = await control.status().catch(requireStillRunning);
    if (status === undefined) return undefined;
    for (const [id, users] of usersSentAway(before, status, Date.now()))
      progress.note(`${id}: its drain time was over, ${counted(users, 'user')} had to leave`);
    before = status;
    return status;
  };
  const until = (status: Status): boolean => isDecided(status, about);
  return follow(look, { progress, until, quit: context.interrupted, pace: control.pace });
}

/** Detects that another command has requested a different count in the meantime. */
function overtakenBy({ services }: Status, { counts = {} }: Wish): string | undefined {
  const others = services.filter(({ name, wanted }) => (counts[name] ?? wanted) !== wanted);
  const words = others.map(
    ({ name, wanted }) =>
      `${name} is to have ${counted(wanted, 'instance')} by now, not ${counts[name] ?? 0}`,
  );
  return words.length === 0 ? undefined : `Overtaken by another change: ${words.join(', ')}.`;
}

/** A failing service does not fail a change to another service. */
function isDone(status: Status, about: readonly string[] | undefined): boolean {
  if (status.state === 'ready') return true;
  return about !== undefined && partsOf(status).every((part) => part.done || !about.includes(part.name));
}

function parseWish(wish: string): [service: string, count: number] {
  const [, service, count] = /^([^=]+)=(\d{1,6})$/.exec(wish) ?? [];
  if (service === undefined || count === undefined)
    throw new UserError(`"${wish}" is not of the form SERVICE=NUMBER, such as login=3`);
  return [service, Number(count)];
}
