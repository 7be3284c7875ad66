/** Builds the environment in which `holdfast run` runs a command on this machine. */
import { loadApp } from '../../app/load.ts';
import type { Environment } from '../../base/environment.ts';
import { migratorUser, serviceUser } from '../../database/accounts.ts';
import { checkStateFolder } from '../../platform/machine/state/open-state-folder.ts';
import { runningEndpoints } from '../../platform/machine/instances/running-endpoints.ts';
import { workingFolder } from '../../platform/machine/instances/working-folder.ts';
import { serviceEnvironment, withTemplates } from '../../platform/machine/instances/service-environment.ts';
import { stateFolder } from '../../platform/machine/state/state-folder.ts';
import { requireService } from '../../scaling/override-checks.ts';
import type { Target } from '../app-client.ts';
import { localDatabase } from '../local-database.ts';
import { warnOfOtherController } from './running-version.ts';

/**
 * Returns an instance's environment without its listening ports, on top of the caller's own. A console needs the
 * caller's terminal settings, and some commands read a password from a variable.
 *
 * @param migrator uses the account that may change the schema
 */
export async function commandEnvironment(
  target: Target,
  name: string,
  { migrator }: { readonly migrator?: boolean },
): Promise<{ readonly folder: string; readonly env: Environment }> {
  const { app, folder } = await loadApp(target.app, target.cwd);
  const service = requireService(app, name);
  const state = stateFolder(folder);
  await checkStateFolder(state);
  await warnOfOtherController(state, target);
  const shell = target.env;
  const user = migrator === true || service.changesSchema === true ? migratorUser : serviceUser(name);
  const database = app.database && (await localDatabase(app, folder, { user, shell }));
  const endpoints = await runningEndpoints(app, state, database?.url);
  const { all } = await serviceEnvironment(app, service, endpoints, { folder, state, shell });
  return {
    folder: workingFolder(service, folder),
    env: withTemplates(service, { ...shell, ...all, INSTANCE: `${name}-run` }),
  };
}
