/** Defines `maintenance` and `notify`. */
import type { AddCommand } from '../command.ts';
import type { MaintenanceOptions } from '../maintenance.ts';
import { onCluster } from './define.ts';

export function addMaintenance(add: AddCommand): void {
  const descriptions = {
    on: 'show users the maintenance page, and wait until nothing writes',
    off: 'serve users again, and let workers and jobs run',
  };
  for (const [name, description] of Object.entries(descriptions))
    onCluster(
      add<MaintenanceOptions>(
        name,
        description,
        async (c, o) => (await import('../maintenance.ts')).maintenance(name === 'on', o, c),
        { examples: [`maintenance ${name} --context production`] },
      ),
    ).option('--timeout <duration>', 'how long to wait until it is in effect', '10m');
}

export function addNotify(add: AddCommand): void {
  onCluster(
    add(
      'test',
      'have the controller send a test message, and exit with 0 if it is accepted',
      async (c, o) => (await import('../notify.ts')).notifyTest(o, c),
      { examples: ['notify test --context production'] },
    ),
  );
}
