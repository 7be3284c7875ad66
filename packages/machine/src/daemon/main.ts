/** `holdfast controller` runs an application without a terminal, for `up --detach` and for process supervisors. */
import { basename, join } from 'node:path';
import { createLogger, type DaemonContext, type Logger } from '@holdfast/base';
import { withoutQuotes } from '@holdfast/base/text';
import type { AppLocation } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { EXIT_TAKEN, type ControllerExit } from '../client/local-setup.ts';
import { stateFolder } from '../platform/state/state-folder.ts';
import { controllerShell } from '../platform/systemd/saved-shell.ts';
import { removedError, runApplication } from './running-application.ts';

/**
 * Runs until `down` or a signal stops the application.
 * @returns the exit code
 */
export async function controller(app: string | undefined, context: DaemonContext): Promise<number> {
  const logger = createLogger(context);
  let { file, folder } = await loadApp(app, context.cwd);
  for (;;) {
    const ending = await runIn({ file, folder }, context, logger);
    switch (ending?.kind) {
      case undefined:
        context.stderr.write('another controller runs this application already\n');
        return EXIT_TAKEN;
      case 'ended':
        return 0;
      case 'removed':
        throw removedError(folder);
      case 'moved':
        file = join(ending.folder, basename(file));
        folder = ending.folder;
        logger('application')(`continues in ${folder}`);
    }
  }
}

/** Returns undefined when another controller holds the lock. */
async function runIn(
  { file, folder }: AppLocation,
  context: DaemonContext,
  logger: Logger,
): Promise<ControllerExit | undefined> {
  const state = stateFolder(folder);
  const running = await runApplication(
    { file, folder, state, shell: await controllerShell(state, context.env) },
    { hasWatchdog: true },
  );
  if (running === undefined) return undefined;

  running.onEvent(({ part, kind, text }) =>
    logger(part)(withoutQuotes(text), kind === 'problem' ? 'warn' : 'info'),
  );
  const end = (): void => void running.end(logger('application'), context.hurried);
  if (context.interrupted.aborted) end();
  context.interrupted.addEventListener('abort', end, { once: true });
  try {
    return await running.ended;
  } finally {
    context.interrupted.removeEventListener('abort', end);
  }
}
