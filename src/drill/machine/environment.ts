/** Sets up drills for the application that runs on this machine. */
import type { Target } from '../../client/app-client.ts';
import { controlClient } from '../../client/machine/control-client.ts';
import { prepareMachineTest } from '../../load/machine/tested-application.ts';
import { withUsers } from '../../load/virtual-users.ts';
import { controlSocket } from '../../platform/machine/state/state-folder.ts';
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
  return withUsers({ ...target, tested, scenario: forDrills(scenario, options.rate) }, (load) =>
    work({
      ...commonEnvironment({ client, app, scenario, target }, options),
      load,
      options: ['--app', file],
      faultFor: (name, drill) => machineFault({ ...location, file, control }, name, drill),
      ...(database && {
        database: {
          newWrites: () => new NumberedWrites(database.watcher),
          killMigrator: () => killOwnMigrator(database.watcher, target),
        },
      }),
    }),
  );
}
