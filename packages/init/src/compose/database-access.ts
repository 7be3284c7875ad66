/** Decides which containers get an account, and which databases that reaches. Pure. */
import { pointsAt } from './database-use.ts';
import { neededServices, textsOf } from './kept-services.ts';
import { hasNoDatabaseClient, isFlyway, isKeycloak, isTool } from './known-images.ts';
import { isGranted, loginsShownBy } from './server-logins.ts';
import type { Databases, KeptService } from './translation.ts';

type Found = Omit<Databases, 'reachedBy'>;

/** @param tasks the containers that run once */
export function databaseAccess(
  server: KeptService,
  services: readonly KeptService[],
  tasks: readonly KeptService[],
  found: Found,
): Databases['reachedBy'] {
  const clients = services.filter((service) => mayUseDatabase(service, services, server, found));
  const lists = clients.map((service) => ownList(service, server, found));
  // Services that change the schema of the same first database share its migrator's account.
  const shared = lists.map((own) => [
    ...new Set([...own, ...lists.filter(([first]) => first === own[0]).flat()]),
  ]);
  return new Map([
    ...clients.map((service, index) => [service, shared[index] ?? []] as const),
    ...tasks
      .filter(({ image }) => !isFlyway(image))
      .map((task) => [task, ownList(task, server, found)] as const),
  ]);
}

/** The project's own code may have the address anywhere. It gets in only with the password, as before. */
function mayUseDatabase(
  service: KeptService,
  services: readonly KeptService[],
  server: KeptService,
  { usedBy }: Found,
): boolean {
  const isClient = (one: KeptService): boolean =>
    textsOf(one).some((text) => pointsAt(text, server)) ||
    (!hasNoDatabaseClient(one.image) && (usedBy.get(one) ?? []).length > 0) ||
    (!hasNoDatabaseClient(one.image) && neededServices(one, services).includes(server));
  if (service.isServer) return false;
  if (
    service.source.build !== undefined ||
    isClient(service) ||
    /phpmyadmin|adminer/.test(service.image.name)
  )
    return true;
  if (hasNoDatabaseClient(service.image)) return false;
  return !services.some((other) => !other.isServer && !isTool(other.image) && isClient(other));
}

/** A service that names no database gets the first that its login could reach, and Keycloak's only as the last resort. */
function ownList(service: KeptService, server: KeptService, { managed, usedBy }: Found): string[] {
  const named = (usedBy.get(service) ?? []).filter((name) => managed.has(name));
  if (named.length > 0) return named;
  const ofKeycloak = keycloakDatabases(usedBy);
  const all = [...managed.keys()];
  const granted = all.filter((name) => couldReach(service, name, server));
  return [...granted.filter((name) => !ofKeycloak.includes(name)), ...granted, ...all].slice(0, 1);
}

export function keycloakDatabases(usedBy: Databases['usedBy']): string[] {
  return [...usedBy].flatMap(([{ image }, names]) => (isKeycloak(image) ? names : []));
}

/** Returns whether a service could reach a database under Compose, as far as its logins show. */
export function couldReach(service: KeptService, database: string, server: KeptService): boolean {
  const logins = loginsShownBy(service, server);
  return logins.length === 0 || logins.some((user) => isGranted(user, database, server));
}
