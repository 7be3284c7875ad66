/** Defines `holdfast site`. */
import type { AddCommand } from '../command.ts';
import { COPY_LOGIN, KEY } from '../commands/backup.ts';
import { ENVIRONMENT_ARGUMENT, onCluster } from '../commands/define.ts';
import type { FollowOptions, PromoteOptions } from './commands.ts';

export function addSite(addCommand: AddCommand): void {
  const add: AddCommand = (...definition) =>
    onCluster(addCommand(...definition)).argument(...ENVIRONMENT_ARGUMENT);
  add<FollowOptions>(
    'follow',
    'set up a replica site, which keeps applying the archive',
    async (c, o) => (await import('./commands.ts')).siteFollow(o, c),
    { examples: ['site follow --from s3://backups/shop --key ~/shop-backup-key.txt'] },
  )
    .option('--from <location>', "the primary site's archive, which is backup.to here too")
    .option(...KEY)
    .option('--registry <registry>', 'on a cluster: as for deploy')
    .option(...COPY_LOGIN)
    .option('--yes', 'do not ask');
  add('status', "show this site's role and lag, and what a promotion would lose", async (c, o) =>
    (await import('./commands.ts')).siteStatus(o, c),
  );
  add<PromoteOptions>(
    'promote',
    'make this replica the primary site',
    async (c, o) => (await import('./commands.ts')).sitePromote(o, c),
    { examples: ['site promote', 'site promote --force'] },
  )
    .option('--force', 'do not wait for the primary site, and lose what it has not archived')
    .option('--to <point>', 'continue from this point, as for restore')
    .option('--before <change>', 'continue from before this change, as for restore')
    .option(...KEY)
    .option('--yes', 'do not ask');
}
