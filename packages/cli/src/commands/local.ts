/** Defines the commands that set an application up and run it on this machine. */
import type { DoctorOptions } from '../doctor.ts';
import { Argument, type Command } from 'commander';
import type { AddCommand } from '../command.ts';
import type { Shell } from '../completion.ts';
import type { InitOptions } from '../init.ts';
import type { InstallServiceOptions } from '../install-service.ts';
import type { UpOptions } from '../up.ts';
import { onCluster, RECREATE } from './define.ts';
import { withoutCluster } from './without-cluster.ts';

export function addSetup(add: AddCommand): void {
  withoutCluster(
    add<InitOptions>(
      'init',
      'write a holdfast.yaml for this folder, or from its Compose file',
      async (c, o) => (await import('../init.ts')).init(o, c),
    ),
    'it only writes a file. Run it without the flag, then: holdfast deploy --context NAME',
  )
    .option('--no-compose', "ignore the folder's Compose file")
    .option('--offline', 'ask no builder or registry what the images declare (also: HOLDFAST_OFFLINE=1)');
  onCluster(
    add<DoctorOptions>(
      'doctor',
      'check this machine or a cluster, and say how to fix what is missing',
      async (c, o) => (await import('../doctor.ts')).doctor(o, c),
    ).option(
      '--production',
      'also check what a production installation should have, and print the lines to add',
    ),
  );
  withoutCluster(
    add('schema', 'print the JSON Schema of holdfast.yaml', async (c) =>
      (await import('../init.ts')).schema(c),
    ),
    'the schema is the same on every platform. Run it without the flag',
  );
  addCompletion(add);
}

function addCompletion(add: AddCommand): void {
  const command: Command = add(
    'completion',
    'print the completion script for a shell',
    async (c, o, [shell]) => {
      const { completionScript } = await import('../completion.ts');
      const script = completionScript(command.parent ?? command, shell as Shell);
      c.stdout.write(`${o.json === true ? JSON.stringify({ script }) : script}\n`);
      return 0;
    },
    { examples: ['completion bash > ~/.local/share/bash-completion/completions/holdfast'] },
  ).addArgument(new Argument('<shell>', 'your shell').choices(['bash', 'zsh', 'fish']));
  withoutCluster(command, 'the script is the same for every cluster. Run it without the flag');
}

export function addLocal(add: AddCommand): void {
  withoutCluster(
    add<UpOptions>(
      'up',
      'start the application, or apply the changed file to a running one',
      async (c, o) => (await import('../up.ts')).up(o, c),
      { examples: ['up', 'up --detach', 'up --restart   # a rolling release of new code'] },
    ),
    'it runs the application on this machine. For a cluster: holdfast deploy --context NAME',
  )
    .option('--restart', 'also replace every instance of a running application, to load new code')
    .option('--recreate', RECREATE)
    .option('-d, --detach', 'return once everything is up, and keep it running in the background')
    .option('--dry-run', 'print the plan and change nothing');
  onCluster(
    add('down', 'stop the application and keep its data, here or on a cluster', async (c, o) =>
      (await import('../down.ts')).down(o, c),
    ),
  );
  withoutCluster(
    add<InstallServiceOptions>(
      'install-service',
      'write a systemd unit that starts the application at boot',
      async (c, o) => (await import('../install-service.ts')).installService(o, c),
    ),
    'a cluster restarts the application by itself. To install it there: holdfast deploy --context NAME',
  )
    .option('--user', "write a unit for your own systemd instance, instead of the system's")
    .option('--print', 'print the unit and change nothing');
}
