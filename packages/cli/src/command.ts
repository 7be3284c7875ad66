/** The options and the process context that every command receives. */
import type { Environment } from '@holdfast/base';
import type { Target } from '@holdfast/client';
import { PLATFORMS } from './platforms.ts';
import type { Command } from 'commander';

export interface CommandContext {
  readonly cwd: string;
  readonly env: Environment;
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WriteStream;
  /** Aborted at the first Ctrl-C, SIGTERM or SIGHUP. */
  readonly interrupted: AbortSignal;
  /** Aborted at the second signal. */
  readonly hurried: AbortSignal;
}

export interface CommonOptions {
  /** A folder or a file. The default is the nearest holdfast.yaml at or above the working directory. */
  readonly app?: string;
  readonly json?: boolean;
  /** A kubeconfig context, or `.` for the current one. Without it the command acts on this machine. */
  readonly context?: string;
  /** The default is the context's own namespace. */
  readonly namespace?: string;
  /** Files that are merged over holdfast.yaml for a cluster. */
  readonly values?: readonly string[];
}

export type CommandAction<Options> = (
  context: CommandContext,
  options: Options,
  args: string[],
) => Promise<number>;

export interface CommandSettings {
  /** The default is the top level. */
  readonly parent?: Command;
  /** Leaves the command out of `--help`, because only Holdfast starts it. */
  readonly hidden?: boolean;
  /** Example invocations for the command's help, without the leading `holdfast`. */
  readonly examples?: readonly string[];
}

/** Defines a command with the common flags. */
export type AddCommand = <Options extends CommonOptions>(
  usage: string,
  description: string,
  action: CommandAction<Options>,
  settings?: CommandSettings,
) => Command;

/** Returns the client's view of a command. Its messages go to stderr, which keeps stdout for results. */
export function targetOf(
  { app, context, namespace, values }: CommonOptions,
  { cwd, env, interrupted, hurried, stderr }: CommandContext,
): Target {
  return {
    app,
    context,
    namespace,
    values,
    cwd,
    env,
    interrupted,
    hurried,
    notify: (message) => void stderr.write(`${message}\n`),
    platforms: PLATFORMS,
  };
}
