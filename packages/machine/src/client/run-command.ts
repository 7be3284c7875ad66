/** Runs one command with a service's environment on this machine. It inherits this process's standard streams. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { messageOf, type Environment } from '@holdfast/base';
import type { OneOffCommand, Target } from '@holdfast/client';
import { requireService } from '@holdfast/engine/status';
import { accountOf, databaseNamesOf, hasDatabaseAccount, otherUrlVariables } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import { runningEndpoints } from '../platform/instances/running-endpoints.ts';
import { serviceEnvironment, withTemplates } from '../platform/instances/service-environment.ts';
import { workingFolder } from '../platform/instances/working-folder.ts';
import { checkStateFolder } from '../platform/state/open-state-folder.ts';
import { stateFolder, type StateFolder } from '../platform/state/state-folder.ts';
import { localDatabase } from './local-database.ts';
import { warnOfOtherController } from './running-version.ts';
import { recordCommand } from '../platform/backup/one-off-commands.ts';

/** The exit code that a shell uses for a missing program. */
const NOT_FOUND = 127;

/** @returns the command's exit code */
export async function runOnMachine(target: Target, request: OneOffCommand): Promise<number> {
  const [program = '', ...args] = request.command;
  const { folder, env, state } = await commandEnvironment(target, request.service, request);
  await using _ = await recordCommand(state);
  const child = spawn(program, args, { cwd: folder, env, stdio: 'inherit' });
  // The terminal sends Ctrl-C to the child as well. Signals that reach only this process are forwarded.
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) process.on(signal, () => child.kill(signal));
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    return code ?? 128 + constants.signals[signal ?? 'SIGTERM'];
  } catch (error) {
    target.notify(`holdfast: ${program}: ${messageOf(error)}`);
    return NOT_FOUND;
  }
}

/**
 * Returns an instance's environment without its listening ports, on top of the caller's own. A console needs the
 * caller's terminal settings, and some commands read a password from a variable.
 * @param migrator uses the account that may change the schema
 */
async function commandEnvironment(
  target: Target,
  name: string,
  { migrator }: { readonly migrator?: boolean },
): Promise<{ readonly folder: string; readonly env: Environment; readonly state: StateFolder }> {
  const { app, folder } = await loadApp(target.app, target.cwd);
  const service = requireService(app, name);
  const state = stateFolder(folder);
  await checkStateFolder(state);
  await warnOfOtherController(state, target);
  const shell = target.env;
  const user = accountOf(app, migrator === true ? { ...service, changesSchema: true } : service);
  const logsIn = app.database !== undefined && (migrator === true || hasDatabaseAccount(service));
  const urlOf = async (database: string): Promise<string> =>
    (await localDatabase(app, folder, { user, name: database, shell })).url;
  const databaseUrl = logsIn ? await urlOf(databaseNamesOf(app, service)[0]) : undefined;
  const others = otherUrlVariables(service).map(
    async ([variable, database]) => [variable, await urlOf(database)] as const,
  );
  const otherUrls = Object.fromEntries(await Promise.all(others));
  const endpoints = { ...(await runningEndpoints(app, state, databaseUrl)), otherUrls };
  const { all } = await serviceEnvironment(app, service, endpoints, { folder, state, shell });
  return {
    state,
    folder: workingFolder(service, folder),
    env: withTemplates(service, { ...shell, ...all, INSTANCE: `${name}-run` }),
  };
}
