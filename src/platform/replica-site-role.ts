/** What the controller stores while its site is a replica. It outlasts a promotion until the migrations are applied. Pure. */
import { shortDigest } from '../base/digest.ts';
import { UserError } from '../base/errors.ts';
import { isBucket } from '../app/backup-location.ts';
import type { App } from '../app/model.ts';

export interface ReplicaSiteRole {
  /** The URL to which the router forwards every request. */
  readonly forwardTo?: string | undefined;
  /** It may still stay the primary site, and then goes on with the version that it had. */
  readonly isLeaving?: true;
}

/** Returns the hash of a router's structure with this role, which takes effect by a reload. */
export function structureAs(structure: string, replica: ReplicaSiteRole | undefined): string {
  return replica === undefined ? structure : shortDigest(JSON.stringify([structure, replica.forwardTo]));
}

/** @throws UserError, because without the key a replica would take writes beside the primary site */
export function requireSiteKey({ backup }: App, replica: ReplicaSiteRole | undefined): void {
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
