/** Checks the flags that choose between this machine and a cluster. */
import { UserError } from '@holdfast/base';
import type { CommonOptions } from './command.ts';

/** A user who names only a namespace means a cluster, so the command must not act on this machine instead. */
export function requireContextForNamespace({ context, namespace }: CommonOptions): void {
  if (context === undefined && namespace !== undefined)
    throw new UserError(
      '--namespace needs a cluster: add --context NAME, or --context . for the current one',
    );
}
