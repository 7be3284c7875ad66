/** Reaches the primary of this site's database, which stores the site's position in the archive. */
import type { PositionRequest, SiteServer, StoredPosition } from '@holdfast/mariadb-ha/backup';
import { requirePrimary } from '../restore/swap.ts';
import type { Work } from '../restore/work.ts';

export async function siteServer(work: Work): Promise<SiteServer> {
  return (await requirePrimary(work)).server.site;
}

/** Returns the stored position, after an optional change. */
export function positionOn(
  server: SiteServer,
  { installation }: Work,
  change: Omit<PositionRequest, 'database'> = {},
): Promise<StoredPosition> {
  return server.position({ database: installation.settings.database, ...change });
}
