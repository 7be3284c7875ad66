/** Refuses a spec that a site cannot run. Pure. */
import { isBucket } from '@holdfast/backup/options';
import { UserError } from '@holdfast/base';
import type { App } from './model.ts';

/** @throws UserError, because without the key a replica would take writes beside the primary site */
export function requireSiteKey({ backup }: App, replica: object | undefined): void {
  if (replica !== undefined && backup?.site === undefined)
    throw new UserError(
      'backup.site: this is a replica site, so keep that key until you have run holdfast site promote',
    );
}

/** @throws UserError */
export function requireSharedStore({ backup }: App): void {
  if (backup?.site !== undefined && !isBucket(backup.to))
    throw new UserError(
      "backup.site: no other site can reach a cluster's folder, so set backup.to to a bucket",
    );
}
