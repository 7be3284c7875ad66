/** Helpers for defining commands. */
import type { Command } from 'commander';

/** Adds the flags of a command that acts on a cluster with `--context`, and on this machine without it. */
export function onCluster(command: Command): Command {
  return withEnvironment(
    command
      .option('--context <name>', 'use the cluster of this kubeconfig context (. is the current one)')
      .option('--namespace <name>', "the namespace on a cluster (default: the context's own)"),
  );
}

/** Adds the flags that adapt the file to one cluster. */
export function withEnvironment(command: Command): Command {
  return command
    .option('--environment <name>', "use one of the file's environments")
    .option(
      '--values <file>',
      'merge this file over holdfast.yaml; can be repeated',
      (file: string, before: readonly string[] | undefined) => [...(before ?? []), file],
    );
}

/** A command with this first argument takes it as `--environment`. */
export const ENVIRONMENT_ARGUMENT = ['[environment]', "one of the file's environments"] as const;

export const DATABASE_OPTION = [
  '--database <name>',
  'one of database.additional (default: the main database)',
] as const;

export interface DatabaseOption {
  readonly database?: string | undefined;
}

export const RECREATE =
  'stop the old instances before new ones start; meanwhile requests wait or get the maintenance page';

export const NO_WAIT = 'return as soon as the change is requested';
