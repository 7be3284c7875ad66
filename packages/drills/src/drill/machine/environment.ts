/** Sets up drills for the application that runs on this machine. */
import type { Target } from '@holdfast/client';
import { controlClient, controlSocket, runningEndpoints, type StateFolder } from '@holdfast/machine/drills';
import { connectionUrl, parseConnectionUrl } from '@holdfast/mariadb';
import { hasSqlProxy, type App } from '@holdfast/spec';
import { prepareMachineTest } from '../../load/machine/tested-application.ts';
import { withUsers } from '../../load/virtual-users.ts';
import { commonEnvironment, type DrillSettings } from '../environment.ts';
import { killOwnMigrator } from '../faults/database.ts';
import type { DrillEnvironment } from '../faults/fault.ts';
import { NumberedWrites } from '../numbered-writes.ts';
import { DRILL_WARNING, forDrills } from '../scenario.ts';
import { machineFault } from './faults.ts';

export async function withEnvironment<Result>(
  target: Target,
  options: DrillSettings,
  work: (environment: DrillEnvironment) => Promise<Result>,
): Promise<Result> {
  const { app, file, client, tested, scenario } = await prepareMachineTest(target, options, DRILL_WARNING);
  const { database } = tested;
  const { location } = client;
  const control = controlClient(controlSocket(location.state));
  const proxyUrl = database && (await sqlProxyUrl(app, location.state, database.writer));
  return withUsers({ ...target, tested, scenario: forDrills(scenario, options.rate) }, (load) =>
    work({
      ...commonEnvironment({ client, app, scenario, target }, options),
      load,
      options: ['--app', file],
      faultFor: (name, drill) => machineFault({ ...location, file, control }, name, drill),
      ...(database && {
        database: {
          newWrites: () => new NumberedWrites(database.watcher, undefined, proxyUrl),
          killMigrator: () => killOwnMigrator(database.watcher, target),
        },
      }),
    }),
  );
}

/** Returns the URL of the same account at the SQL proxy, if a service uses that. */
async function sqlProxyUrl(app: App, state: StateFolder, url: string): Promise<string | undefined> {
  if (!app.services.some((service) => hasSqlProxy(app, service))) return undefined;
  const { sqlProxy } = await runningEndpoints(app, state, url);
  return sqlProxy && connectionUrl({ ...parseConnectionUrl(url), port: sqlProxy.writes });
}
