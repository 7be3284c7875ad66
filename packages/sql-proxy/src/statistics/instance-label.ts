/**
 * On a machine one proxy serves all instances, so each appends its name and version to the user that it logs in as. The server never
 * sees that. Pure.
 */

export interface InstanceLabel {
  readonly service: string;
  readonly instance: string;
  readonly version: string;
}

/** A version is this many characters of the revision hash. */
export const VERSION_LENGTH = 8;
const LABELLED = /^(holdfast-[^.]+)\.(([a-z0-9-]+)-\d+)\.([\w-]{1,8})$/;

export function labelledUser(user: string, instance: string, revision: string): string {
  return `${user}.${instance}.${revision.slice(0, VERSION_LENGTH)}`;
}

export function withoutLabel(given: string): { readonly user: string; readonly label?: InstanceLabel } {
  const [, user, instance = '', service = '', version = ''] = LABELLED.exec(given) ?? [];
  return user === undefined ? { user: given } : { user, label: { service, instance, version } };
}
