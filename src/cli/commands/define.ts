/** Helpers for defining commands. */
import type { Command } from 'commander';

/** Adds the flags of a command that acts on a cluster with `--context`, and on this machine without it. */
export function onCluster(command: Command): Command {
  return command
    .option('--context <name>', 'use the cluster of this kubeconfig context (. is the current one)')
    .option('--namespace <name>', "the namespace on a cluster (default: the context's own)");
}

export const NO_WAIT = 'return as soon as the change is requested';
