/**
 * A pod keeps the migration files of the release that last changed its service. These variables identify them and those of the active
 * release, so that its init container knows when a later set has superseded them.
 */
export const SET_VARIABLES = {
  own: 'HOLDFAST_MIGRATION_SET',
  active: 'HOLDFAST_ACTIVE_MIGRATION_SET',
} as const;

/** No set is active before the first migrations have succeeded. */
export function isSupersededIn(env: Readonly<Record<string, string | undefined>>): boolean {
  const own = env[SET_VARIABLES.own];
  const active = env[SET_VARIABLES.active];
  return active !== undefined && active !== own;
}

/** `migrate check-tables` also checks the databases in the variables with this prefix, so that one Job covers all of them. */
export const FURTHER_URL_PREFIX = 'HOLDFAST_FURTHER_URL_';
