/** The rules for names that a file's author does not write out. */

/**
 * The limit for an application's name plus a service's. Kubernetes objects are named APP-SERVICE plus a suffix, of
 * which a pod's is the longest (17 characters), and a name has at most 63 characters (RFC 1123).
 */
export const MAX_COMBINED_NAME_LENGTH = 45;

/** Returns the default database name. Hyphens are replaced, because they would need quoting in SQL. */
export function defaultDatabaseName(appName: string): string {
  return appName.replaceAll('-', '_');
}
