/** `holdfast run` runs one command with a service's environment, such as a framework's console. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { UserError } from '../base/errors.ts';
import { loadApp } from '../app/load.ts';
import type { App, Service } from '../app/model.ts';
import { migratorUser, serviceUser } from '../database/accounts.ts';
import { runningEndpoints } from '../platform/machine/running-endpoints.ts';
import { serviceEnvironment } from '../platform/machine/service-environment.ts';
import { stateFolder } from '../platform/machine/state-folder.ts';
import { checkStateFolder } from '../platform/machine/open-state-folder.ts';
import { databaseOf } from './application-database.ts';
import { warnOfOtherController } from './running-version.ts';
import type { CommonOptions, VerbContext } from './verb.ts';

export interface RunCommandOptions extends CommonOptions {
  /** Uses the account that may change the schema. */
  readonly migrator?: boolean;
}

/** The exit code that a shell uses for a missing program. */
const NOT_FOUND = 127;

/** @returns the exit code of the command */
export async function runCommand(
  [name = '', program, ...args]: readonly string[],
  options: RunCommandOptions,
  context: VerbContext,
): Promise<number> {
  const { app, folder } = await loadApp(options.app, context.cwd);
  const service = app.services.find((candidate) => candidate.name === name);
  if (service === undefined)
    throw new UserError(
      `there is no service "${name}"; there are ${app.services.map((s) => s.name).join(', ')}`,
    );
  if (program === undefined)
    throw new UserError(`which command? For example: holdfast run ${name} -- python manage.py shell`);
  const env = await environmentOf(app, service, { folder, options, context });
  const child = spawn(program, args, { cwd: folder, env, stdio: 'inherit' });
  // The terminal sends Ctrl-C to the child as well. Signals that reach only this process are forwarded.
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) process.on(signal, () => child.kill(signal));
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    return code ?? 128 + constants.signals[signal ?? 'SIGTERM'];
  } catch (error) {
    context.stderr.write(`holdfast: ${program}: ${error instanceof Error ? error.message : String(error)}\n`);
    return NOT_FOUND;
  }
}

interface Surroundings {
  readonly folder: string;
  readonly options: RunCommandOptions;
  readonly context: VerbContext;
}

/**
 * That of an instance, less what only one that listens has; below it that of the caller, whose command it is: a console
 * wants to know the terminal, and some commands take a password from a variable.
 */
async function environmentOf(
  app: App,
  service: Service,
  { folder, options, context }: Surroundings,
): Promise<NodeJS.ProcessEnv> {
  const state = stateFolder(folder);
  await checkStateFolder(state);
  await warnOfOtherController(state, context);
  const around = { folder, state, shell: context.env };
  const mayChangeSchema = options.migrator === true || service.changesSchema === true;
  const user = mayChangeSchema ? migratorUser : serviceUser(service.name);
  const place =
    app.database === undefined ? undefined : await databaseOf(app, folder, { user, shell: context.env });
  const endpoints = await runningEndpoints(app, state, place?.url);
  const { all } = await serviceEnvironment(app, service, endpoints, around);
  return { ...context.env, ...all, INSTANCE: `${service.name}-run` };
}
