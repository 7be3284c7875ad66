/** The variables that carry the components of `DATABASE_URL`, and which services get them. Pure. */
import type { App, Service } from './model.ts';
import { hasDatabaseAccount } from './service-access.ts';

export const DATABASE_PARTS = [
  'DATABASE_HOST',
  'DATABASE_PORT',
  'DATABASE_USER',
  'DATABASE_PASSWORD',
  'DATABASE_NAME',
];

export function getsDatabaseParts({ databaseVariables }: Service): boolean {
  return (databaseVariables ?? 'all') === 'all';
}

/** Returns whether the service's own value, or none, takes the place of one of Holdfast's URLs. */
export function replacesUrl({ env, databaseVariables }: Service, name: string): boolean {
  return (
    name.startsWith('DATABASE_') && (databaseVariables === 'none' || (name === 'DATABASE_URL' && name in env))
  );
}

/** Returns the component variables that Holdfast sets although `holdfast.yaml` does not mention them. */
export function implicitParts({ database }: App, service: Service): string[] {
  const { databaseVariables, env } = service;
  if (database === undefined || databaseVariables !== undefined || !hasDatabaseAccount(service)) return [];
  return DATABASE_PARTS.filter((name) => !(name in env));
}
