/** `down`: ends everything that runs of an application, also what a killed controller left behind. */
import { existsSync } from 'node:fs';
import { OperationError } from '../base/errors.ts';
import { sleep } from '../base/sleep.ts';
import { endOrphans } from '../platform/machine/orphans.ts';
import { checkStateFolder } from '../platform/machine/open-state-folder.ts';
import { ControllerLost, NotRunning } from './control-client.ts';
import { print, printJson } from './output.ts';
import { clientOf, findPlace, type Place } from './verb-context.ts';
import { type CommonOptions, type VerbContext } from './verb.ts';

/** How long to wait for a controller that holds the lock but does not respond yet, in ms. */
const CONTROLLER_TIMEOUT = 15_000;
const RETRY_INTERVAL = 100;

/** @returns the exit code */
export async function down(options: CommonOptions, context: VerbContext): Promise<number> {
  const place = await findPlace(options, context);
  if (await endRemoved(place, context)) return finish('Everything has ended.', options, context);
  await checkStateFolder(place.state);
  const client = await clientOf(place);
  const limit = AbortSignal.timeout(CONTROLLER_TIMEOUT);
  for (;;) {
    if (await asked(() => client.end())) break;
    const progress = (text: string): void => print(context, text, 'stderr');
    const { endLeftovers } = await import('./running-application.ts');
    if (await endLeftovers({ ...place, shell: context.env }, progress, context.hurried)) break;
    if (limit.aborted)
      throw new OperationError(
        `the controller has not answered for ${CONTROLLER_TIMEOUT / 1000} s; see .holdfast/logs/controller.log`,
      );
    await sleep(RETRY_INTERVAL);
  }
  return finish('Everything has ended; the data is kept.', options, context);
}

function finish(text: string, options: CommonOptions, context: VerbContext): number {
  if (options.json === true) printJson(context, { ended: true });
  else print(context, text);
  return 0;
}

/** Ends what ran when its state folder was removed. @returns whether there is no folder any more, and so nothing else */
async function endRemoved({ folder, state }: Place, context: VerbContext): Promise<boolean> {
  const ended = await endOrphans(state, context.hurried);
  if (ended.length === 0) return false;
  const names = ended.map(({ id, pid }) => `${id} (pid ${pid})`).join(', ');
  print(
    context,
    `${state.root} was removed while the application ran. Ended what still ran: ${names}.`,
    'stderr',
  );
  return !existsSync(folder);
}

/** False when nobody was there to be asked, or has died of it. */
async function asked(ask: () => Promise<unknown>): Promise<boolean> {
  try {
    await ask();
    return true;
  } catch (error) {
    if (error instanceof NotRunning || error instanceof ControllerLost) return false;
    throw error;
  }
}
