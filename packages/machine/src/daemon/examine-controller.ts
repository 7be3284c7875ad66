/** `holdfast watchdog` runs when the controller's watchdog has heard nothing from it, and replaces it if it hangs. */
import { createLogger, messageOf, OperationError, type DaemonContext } from '@holdfast/base';
import { locateApp } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { replaceHungController } from '../client/hung-controller.ts';
import type { LocalSetup } from '../client/local-setup.ts';
import { runningVersionId } from '../controller/desired-store.ts';
import type { StartedProcess } from '../platform/state/lock-holder.ts';
import { stateFolder } from '../platform/state/state-folder.ts';
import { inheritedShell, requireStartable } from '../platform/successor.ts';
import { controllerShell } from '../platform/systemd/saved-shell.ts';

/** @param version the `runningVersionId` that the controller has last sent */
export async function examineController(
  app: string | undefined,
  version: string,
  context: DaemonContext,
): Promise<number> {
  const log = createLogger(context)('controller');
  const { file, folder } = await locateApp(app, context.cwd);
  const state = stateFolder(folder);
  // A controller applies the file when it starts, and nobody has asked for a release.
  const successor = async (old: StartedProcess): Promise<LocalSetup> => {
    const inherited = await inheritedShell(old, { folder, state, shell: context.env });
    const setup = { file, folder, state, shell: await controllerShell(state, inherited) };
    const resolved = await requireStartable((await loadApp(file, folder)).app, setup);
    if (runningVersionId(resolved) === version) return setup;
    throw new OperationError(
      'it hangs, but was not replaced: a new one would apply changes to the file, its migrations, its secrets or Holdfast. ' +
        'To do both: holdfast up --detach',
    );
  };
  try {
    const notify = (text: string): void => log(text, 'warn');
    const searchPath = context.env['PATH'] ?? '';
    await replaceHungController({ state, searchPath, successor, notify, interrupted: context.interrupted });
    return 0;
  } catch (error) {
    log(messageOf(error), 'error');
    return 1;
  }
}
