/** Finds the databases on a project's server, and which of them each service uses. Pure. */
import { keycloakDatabases } from './database-access.ts';
import { databasesIn, databasesOf, isNameVariable, pointsAt } from './database-use.ts';
import { flywayOf } from './flyway-settings.ts';
import type { ComposeFacts } from './inspect-compose.ts';
import { textsOf } from './kept-services.ts';
import { isKeycloak } from './known-images.ts';
import { managedAmong } from './managed-databases.ts';
import { hasPlaceholder } from './project/placeholder.ts';
import { sourcesIn } from './source-files.ts';
import { databasesInScripts } from './start-up-scripts.ts';
import type { Databases, KeptService } from './translation.ts';

const SYSTEM_DATABASE = /^(mysql|sys|(information|performance)_schema)$/i;

export function databasesOn(
  server: KeptService,
  services: readonly KeptService[],
  facts: ComposeFacts,
  app: string,
): Omit<Databases, 'reachedBy'> {
  const created = databasesInScripts(server).filter(isApplications);
  const clients = services.filter(({ isServer }) => !isServer);
  const configured = clients.map((service) =>
    configuredFor(withOwnVariables(service, clients), server, created, facts),
  );
  const usedBy = new Map(
    clients.map((service, index) => {
      // A variable usually overrides what the code says.
      const names = configured[index]?.length ? configured[index] : namedInCode(service, server, facts);
      return [service, [...new Set(names)]];
    }),
  );
  const named = [...configured.flat(), ...created, ...[...usedBy.values()].flat()];
  const ofKeycloak = keycloakDatabases(usedBy);
  const live = named.filter((name) => !/test/i.test(name));
  // The main one is that which the image creates, or else the first that is named, if possible not for tests or for Keycloak.
  const main =
    createdByImage(server) ?? live.find((name) => !ofKeycloak.includes(name)) ?? live[0] ?? named[0];
  const others = [...new Set(named)].filter((name) => name !== main);
  return { main, ...managedAmong(main, others, app), usedBy };
}

/** An env file that Keycloak shares with other services has the settings of both, and each reads only its own. */
function withOwnVariables(service: KeptService, clients: readonly KeptService[]): KeptService {
  const all = Object.entries(service.variables);
  const hasSettings = all.some(([name]) => name.startsWith('KC_DB_URL'));
  if (!hasSettings || !clients.some(({ image }) => isKeycloak(image))) return service;
  const own = all.filter(([name]) => name.startsWith('KC_DB') === isKeycloak(service.image));
  return { ...service, variables: Object.fromEntries(own) };
}

function isApplications(name: string): boolean {
  return !SYSTEM_DATABASE.test(name);
}

function createdByImage(server: KeptService): string | undefined {
  const { variables } = server;
  const names = ['MARIADB_DATABASE', 'MYSQL_DATABASE', 'MARIADB_DATABASE_FILE', 'MYSQL_DATABASE_FILE'];
  const written = names.map((name) => variables[name]).find(Boolean);
  return written && fromFile(written, server);
}

/** A variable such as MARIADB_DATABASE_FILE has the path of a mounted file with the name. */
function fromFile(value: string, { files }: KeptService): string {
  return files.find(({ path }) => path === value)?.text?.trim() ?? value;
}

function configuredFor(
  service: KeptService,
  server: KeptService,
  created: readonly string[],
  facts: ComposeFacts,
): string[] {
  const flyway = flywayOf(service, facts);
  if (flyway !== undefined) return pointsAt(flyway.url, server) ? [...flyway.databases] : [];
  const texts = textsOf({ ...service, variables: {} });
  const names = [
    ...databasesOf(service, server).map((name) => fromFile(name, service)),
    // The host may be in the code, but a database that the server creates is the server's.
    ...Object.entries(service.variables).flatMap(([name, value]) =>
      isNameVariable(name) && created.includes(value) ? value : [],
    ),
    ...texts.flatMap((text) => namedIn(text, server)),
  ].filter((name) => isApplications(name) && (hasPlaceholder(name) || /^[\w.$-]+$/.test(name)));
  const hasDefault = isKeycloak(service.image) && textsOf(service).some((text) => pointsAt(text, server));
  return names.length === 0 && hasDefault ? ['keycloak'] : names;
}

function namedIn(text: string, server: KeptService): string[] {
  return text
    .split('\n')
    .filter((line) => /mysql|mariadb|tcp\(|server=/i.test(line) && pointsAt(line, server))
    .flatMap(databasesIn)
    .filter((name) => /^[\w-]+$/.test(name) && isApplications(name));
}

/** Rails and Hibernate create the database that their own settings name. */
function namedInCode(
  { source: { build, volumes = [] }, variables }: KeptService,
  server: KeptService,
  { sources }: ComposeFacts,
): string[] {
  const folders = [
    ...(build === undefined ? [] : [build.context ?? '.']),
    ...volumes.flatMap(({ type, source = '' }) => (type === 'bind' ? source : [])),
  ];
  const stage = variables['RAILS_ENV'] ?? 'development';
  return folders
    .flatMap((folder) => sourcesIn(sources, folder))
    .flatMap(([path, text]) => {
      if (!path.endsWith('database.yml')) return namedIn(withVariables(text, variables), server);
      const section = text.split(/^(?=\w)/m).find((part) => part.startsWith(`${stage}:`)) ?? '';
      return [...section.matchAll(/^ +database: *["']?([\w-]+)["']? *$/gm)].map(([, name = '']) => name);
    });
}

/** Spring's settings take values from variables, as in `${MYSQL_HOST:localhost}`. */
function withVariables(text: string, variables: KeptService['variables']): string {
  return text.replaceAll(/\$\{(\w+)(?::-?([^{}]*))?\}/g, (all, name: string, fallback?: string) =>
    Object.hasOwn(variables, name) ? String(variables[name]) : (fallback ?? all),
  );
}
