/** Defines the `holdfast rollout` commands. */
import type { AddCommand } from '../command.ts';
import type { PromoteOptions } from '../rollout.ts';
import { onCluster } from './define.ts';

export function addRollout(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) =>
    onCluster(addCommand(...definition)).argument('[service]', 'by default every service with a canary');
  add(
    'status',
    'show the step of each canary, and the figures of both versions',
    async (c, o, [service]) => (await import('../rollout.ts')).rolloutStatus(service, o, c),
    { examples: ['rollout status --context production'] },
  );
  add<PromoteOptions>(
    'promote',
    'end the current step of a canary now',
    async (c, o, [service]) =>
      (await import('../rollout.ts')).steer(o.all === true ? 'promote-all' : 'promote', service, o, c),
    { examples: ['rollout promote web', 'rollout promote --all'] },
  ).option('--all', 'skip the remaining steps too');
  add(
    'abort',
    'send all users back to the old version',
    async (c, o, [service]) => (await import('../rollout.ts')).steer('abort', service, o, c),
    { examples: ['rollout abort --context production'] },
  );
}
