/** Turns the name of an environment into the options that it stands for. */
import type { Command } from 'commander';
import { defined, UserError } from '@holdfast/base';
import type { CommonOptions } from './command.ts';

interface EnvironmentOptions extends CommonOptions {
  readonly environment?: string;
}

/**
 * Returns the command's options. A flag overrides the environment's value, and its values files come after the environment's.
 * @throws UserError for an unknown environment, or for values files on a machine
 */
export async function optionsOf(command: Command, cwd: string): Promise<CommonOptions> {
  const options = command.opts<EnvironmentOptions>();
  const name = environmentName(command, options);
  if (name === undefined) {
    const isOnMachine =
      options.context === undefined && command.options.some(({ long }) => long === '--context');
    // Without a context, `build` and `export` still work for a cluster.
    if (isOnMachine && !['build', 'export'].includes(command.name()) && options.values !== undefined)
      throw new UserError('--values applies to a cluster; add --context NAME or --environment NAME');
    return options;
  }
  const { findEnvironment } = await import('./lazy/environments.ts');
  const { values = [], ...place } = await findEnvironment(name, options.app, cwd);
  const given = Object.entries(options).filter(([key]) => command.getOptionValueSource(key) === 'cli');
  return {
    ...options,
    ...defined(place),
    ...Object.fromEntries(given),
    values: [...values, ...(options.values ?? [])],
  };
}

function environmentName(
  { registeredArguments, args }: Command,
  { environment }: EnvironmentOptions,
): string | undefined {
  const [argument] = registeredArguments[0]?.name() === 'environment' ? args : [];
  if (argument !== undefined && (environment ?? argument) !== argument)
    throw new UserError(`name one environment, not both ${argument} and ${environment}`);
  return argument ?? environment;
}
