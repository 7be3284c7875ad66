/** `holdfast controller` runs an application without a terminal, for `up --detach` and for process supervisors. */
import { basename, join } from 'node:path';
import { OperationError } from '../base/errors.ts';
import { loadApp, type AppLocation } from '../app/load.ts';
import { stateFolder } from '../platform/machine/state-folder.ts';
import { EXIT_TAKEN, print } from './output.ts';
import { runApplication } from './running-application.ts';
import { removedText, type Ending } from './application-place.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

export interface ControllerOptions extends CommonOptions {
  /** Look after all applications of the cluster that this pod is part of. */
  readonly cluster?: boolean;
}

/**
 * Runs until `down` or a signal stops the application.
 * @returns the exit code
 */
export async function controller(options: ControllerOptions, context: VerbContext): Promise<number> {
  if (options.cluster === true) return (await import('./cluster-controller.ts')).clusterController(context);
  let { file, folder } = await loadApp(options.app, context.cwd);
  for (;;) {
    const ending = await runIn({ file, folder }, context);
    switch (ending?.kind) {
      case undefined:
        print(context, 'another controller runs this application already', 'stderr');
        return EXIT_TAKEN;
      case 'ended':
        return 0;
      case 'removed':
        throw new OperationError(removedText(folder));
      case 'moved':
        file = join(ending.folder, basename(file));
        folder = ending.folder;
        print(context, `${new Date().toISOString()} application: goes on in ${folder}`);
    }
  }
}

/** Returns undefined when another controller holds the lock. */
async function runIn({ file, folder }: AppLocation, context: VerbContext): Promise<Ending | undefined> {
  const running = await runApplication({ file, folder, state: stateFolder(folder), shell: context.env });
  if (running === undefined) return undefined;
  const log = (part: string, text: string): void =>
    print(context, `${new Date().toISOString()} ${part}: ${text}`);
  running.onEvent((event) => log(event.part, event.text));
  const end = (): void => void running.end((text) => log('application', text), context.hurried);
  if (context.interrupted.aborted) end();
  context.interrupted.addEventListener('abort', end, { once: true });
  try {
    return await running.ended;
  } finally {
    context.interrupted.removeEventListener('abort', end);
  }
}
