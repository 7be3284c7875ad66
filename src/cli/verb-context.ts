/** What every verb needs of the place where it was called. */
import { dirname, resolve } from 'node:path';
import { locateApp } from '../app/load.ts';
import { UserError } from '../base/errors.ts';
import type { ApplicationControl, MachineControl } from '../controller/control.ts';
import { controlSocket, stateFolder, type StateFolder } from '../platform/machine/state-folder.ts';
import { checkStateFolder } from '../platform/machine/open-state-folder.ts';
import type { CommonOptions, VerbContext } from './verb.ts';
import { controlClient, NotRunning } from './control-client.ts';
import { warnOfOtherController } from './running-version.ts';

export interface Place {
  readonly folder: string;
  readonly state: StateFolder;
}

/** As `findPlace`, with a warning when the controller there is another version of Holdfast. */
export async function placeOf(options: CommonOptions, context: VerbContext): Promise<Place> {
  const place = await findPlace(options, context);
  await warnOfOtherController(place.state, context);
  return place;
}

/** Where the application is, without reading its file: a file that is wrong must not keep it from being ended. */
export async function findPlace({ app, namespace }: CommonOptions, { cwd }: VerbContext): Promise<Place> {
  if (namespace !== undefined)
    throw new UserError('--namespace is for a cluster; name its context too: --context NAME, or --context .');
  const folder = await folderOf(app, cwd);
  return { folder, state: stateFolder(folder) };
}

/** A removed folder still counts while processes of the application are running. */
async function folderOf(app: string | undefined, cwd: string): Promise<string> {
  try {
    return (await locateApp(app, cwd)).folder;
  } catch (error) {
    const { findOrphans } = await import('../platform/machine/orphans.ts');
    const named = resolve(cwd, app ?? '');
    for (const folder of [named, dirname(named)])
      if ((await findOrphans(stateFolder(folder))).length > 0) return folder;
    throw error;
  }
}

/** A client of the application on this machine or, with a context, on a cluster. */
export async function controlOf(options: CommonOptions, context: VerbContext): Promise<ApplicationControl> {
  if (options.context === undefined) return clientOf(await placeOf(options, context));
  const { clusterControl } = await import('./cluster-control.ts');
  return clusterControl(options, context);
}

/** A client of the running application. Its calls throw NotRunning when there is none. */
export async function clientOf(place: Place): Promise<MachineControl> {
  await checkStateFolder(place.state);
  return controlClient(controlSocket(place.state));
}

/** Turns "nobody listens" into words for the user: `.catch(requireRunning(options, context))`. */
export function requireRunning(
  options: CommonOptions,
  context: VerbContext,
): (error: unknown) => Promise<never> {
  return async (error) => {
    throw error instanceof NotRunning ? await notRunning(await placeOf(options, context)) : error;
  };
}

/** Explains why no controller responds and what to do. Its processes may still be running. */
export async function notRunning({ state }: Pick<Place, 'state'>): Promise<UserError> {
  const { survivors } = await import('../platform/machine/survivors.ts');
  const { refuseOrphans } = await import('../platform/machine/orphans.ts');
  await refuseOrphans(state);
  const left = await survivors(state);
  if (left.length === 0) return new UserError('the application does not run here; start it: holdfast up');
  const names = left.map(({ record, pid }) => `${record.id} (pid ${pid})`).join(', ');
  return new UserError(
    `its controller does not run, but what it started does: ${names}.\n` +
      'Take it over: holdfast up. End it: holdfast down.',
  );
}
