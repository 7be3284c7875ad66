/** Finds the databases on a project's server, and which of them each service uses. Pure. */
import { databasesIn, databasesOf, isNameVariable, pointsAt } from './database-use.ts';
import { flywayOf } from './flyway-settings.ts';
import type { ComposeFacts } from './inspect-compose.ts';
import { textsOf } from './kept-services.ts';
import { isKeycloak } from './known-images.ts';
import { hasPlaceholder } from './project/placeholder.ts';
import { sourcesIn } from './source-files.ts';
import { databasesInScripts } from './start-up-scripts.ts';
import type { Databases, KeptService } from './translation.ts';

const SYSTEM_DATABASE = /^(mysql|sys|(information|performance)_schema)$/i;

export function databasesOn(
  server: KeptService,
  services: readonly KeptService[],
  facts: ComposeFacts,
): Databases {
  const created = databasesInScripts(server).filter(isApplications);
  const clients = services.filter(({ isServer }) => !isServer);
  const configured = clients.map((service) => configuredFor(service, server, created, facts));
  const usedBy = new Map(
    clients.map((service, index) => {
      // A variable usually overrides what the code says.
      const names = configured[index]?.length ? configured[index] : namedInCode(service, server, facts);
      return [service, [...new Set(names)]];
    }),
  );
  const named = [...configured.flat(), ...created, ...[...usedBy.values()].flat()];
  // The main one is that which the image creates, or else the first that is named, if possible not for tests.
  const main = createdByImage(server) ?? named.find((name) => !/test/i.test(name)) ?? named[0];
  return { main, others: [...new Set(named)].filter((name) => name !== main), usedBy };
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
      if (!path.endsWith('database.yml')) return namedIn(text, server);
      const section = text.split(/^(?=\w)/m).find((part) => part.startsWith(`${stage}:`)) ?? '';
      return [...section.matchAll(/^ +database: *["']?([\w-]+)["']? *$/gm)].map(([, name = '']) => name);
    });
}
