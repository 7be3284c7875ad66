/**
 * Assembles the command line. The files in `commands/` declare the arguments, and load each command's code only when
 * it runs, because the sidecars and init containers of every pod start through here and need little of it.
 */
import { Command } from 'commander';
import { version } from '@holdfast/base/processes';
import type { AddCommand, CommandContext, CommonOptions } from './command.ts';
import { addBackup, addRestore } from './commands/backup.ts';
import { addDaemons } from './commands/daemons.ts';
import { addDatabase } from './commands/database.ts';
import { addDeploy, addExport } from './commands/deploy.ts';
import { addLedger } from './commands/ledger.ts';
import { addLocal, addSetup } from './commands/local.ts';
import { addMaintenance, addNotify } from './commands/maintenance.ts';
import { addMigrate } from './commands/migrate.ts';
import { addJob, addOperate, addRollout } from './commands/operate.ts';
import { addSecret } from './commands/secret.ts';
import { addSession, addTests } from './commands/tests.ts';
import { addVolume } from './commands/volume.ts';
import { optionsOf } from './environment-options.ts';
import { addSite } from './site/define.ts';

/** @param done receives the exit code of the command that ran */
export function commandLine(
  context: CommandContext,
  done: (code: number) => void,
  onStart?: (options: CommonOptions) => void,
): Command {
  const program = new Command('holdfast')
    .description(
      'Deploys web applications that keep sessions in memory and data in MariaDB, on one machine or on Kubernetes.',
    )
    .version(version())
    .exitOverride()
    .showSuggestionAfterError();
  const add: AddCommand = (usage, description, action, { parent = program, hidden = false, examples } = {}) =>
    withExamples(parent.command(usage, { hidden }), examples)
      .description(description)
      .option('--app <path>', "the application's folder or file (default: the nearest holdfast.yaml)")
      .option('--json', 'print JSON')
      .action(async (...parameters: unknown[]) => {
        const command = parameters.at(-1) as Command;
        const options = await optionsOf(command, context.cwd);
        onStart?.(options);
        done(await action(context, options as Parameters<typeof action>[1], command.args));
      });
  const below = (name: string, description: string): AddCommand => {
    const parent = program.command(name).description(description);
    return (usage, about, action, settings) => add(usage, about, action, { ...settings, parent });
  };

  program.commandsGroup('Get started:');
  addSetup(add);
  program.commandsGroup('Run on this machine:');
  addLocal(add);
  program.commandsGroup('Deploy to Kubernetes:');
  addDeploy(add);
  addExport(add);
  program.commandsGroup('Operate (on this machine, or on a cluster with --context):');
  addOperate(add);
  addRollout(below('rollout', 'follow, promote or abort a canary release'));
  addJob(below('job', 'run a scheduled job now'));
  addMaintenance(below('maintenance', 'show users a page, and hold workers and jobs'));
  addNotify(below('notify', 'test the notifications'));
  addSecret(below('secret', 'set, list and remove the secrets that the file refers to'));
  program.commandsGroup('Manage data:');
  addDatabase(
    below('database', 'inspect, query, dump and import the database, switch the primary, rotate passwords'),
  );
  addVolume(below('volume', 'copy files into and out of a volume'));
  addBackup(below('backup', 'inspect, take and verify backups'));
  addSite(below('site', 'follow another site, and take over from it'));
  addRestore(add);
  addMigrate(below('migrate', 'apply, preview, lint and verify schema migrations'));
  addLedger(below('ledger', 'append to, read and verify ordered transaction logs'));
  program.commandsGroup('Test:');
  addTests(add);
  addSession(below('session', 'test a service against the session handoff protocol'));
  program.commandsGroup('Help:').helpCommand('help [command]', 'show the help of a command');
  addDaemons(add);
  return withExamples(program, ['init', 'up', 'status', 'deploy --context production']);
}

function withExamples(command: Command, examples: readonly string[] = []): Command {
  if (examples.length === 0) return command;
  return command.addHelpText(
    'after',
    ['', 'Examples:', ...examples.map((line) => `  $ holdfast ${line}`)].join('\n'),
  );
}
