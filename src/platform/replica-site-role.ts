/** What the controller stores while its site is a replica. It outlasts a promotion until the migrations are applied. Pure. */
import { shortDigest } from '../base/digest.ts';

export interface ReplicaSiteRole {
  /** The URL to which the router forwards every request. */
  readonly forwardTo?: string | undefined;
}

/** Returns the hash of a router's structure with this role, which takes effect by a reload. */
export function structureAs(structure: string, replica: ReplicaSiteRole | undefined): string {
  return replica === undefined ? structure : shortDigest(JSON.stringify([structure, replica]));
}
