/** The counterpart of `onCluster`, for commands that cannot act on a cluster. */
import { Option, type Command } from 'commander';
import { UserError } from '@holdfast/base';

/**
 * Makes `--context` an error that explains itself, instead of an unknown option.
 * @param reason why the command has no use for a cluster, and what to do instead
 */
export function withoutCluster(command: Command, reason: string): Command {
  const refuse = (): never => {
    throw new UserError(`${command.name()} does not take --context: ${reason}`);
  };
  return command.addOption(new Option('--context <name>').hideHelp().argParser(refuse));
}
