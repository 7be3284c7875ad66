/** The list of an application's databases, of which the main one is the first, and who uses which. Pure. */
import { defined, UserError } from '@holdfast/base';
import { migratorOf, serviceUser } from '@holdfast/mariadb/options';
import type { AdditionalDatabase, App, Migrations, Service } from './model.ts';
import { defaultDatabaseName } from './names.ts';

/** The parts of an application that say which databases it has. */
export type WithDatabases = Pick<App, 'name' | 'database' | 'migrations'>;

export interface AppDatabase extends AdditionalDatabase {
  readonly isMain: boolean;
  /** What precedes `migrations` in the file, for messages. It is empty for the main database, and else ends with a dot. */
  readonly keyPrefix: string;
}

/** The file calls the main database so. With an external server, only the URL has its real name. */
export function mainDatabaseName({ name, database }: Pick<App, 'name' | 'database'>): string {
  return database === undefined || database.topology === 'external'
    ? defaultDatabaseName(name)
    : database.name;
}

/** Returns an empty list for an application without a database. */
export function databasesOf(app: WithDatabases): AppDatabase[] {
  const { database, migrations } = app;
  if (database === undefined) return [];
  const own =
    database.topology === 'external' ? { url: database.url } : defined({ initialData: database.initialData });
  return [
    { name: mainDatabaseName(app), isMain: true, keyPrefix: '', ...defined({ migrations }), ...own },
    ...(database.additional ?? []).map((one) => ({
      ...one,
      isMain: false,
      keyPrefix: `database.additional.${one.name}.`,
    })),
  ];
}

/**
 * Returns the database that a command's `--database` names, and by default the main one.
 * @throws UserError when there is no such database
 */
export function requireDatabase(app: WithDatabases, name?: string): AppDatabase {
  const all = databasesOf(app);
  const [main] = all;
  if (main === undefined) throw new UserError('the application has no database');
  const found = name === undefined ? main : all.find((one) => one.name === name);
  if (found !== undefined) return found;
  throw new UserError(
    `there is no database "${name}". The application has: ${all.map((one) => one.name).join(', ')}`,
  );
}

export function migratedDatabases(app: WithDatabases): (AppDatabase & { readonly migrations: Migrations })[] {
  return databasesOf(app).flatMap(({ migrations, ...others }) =>
    migrations ? { ...others, migrations } : [],
  );
}

export function hasMigrationCommand(app: WithDatabases): boolean {
  return migratedDatabases(app).some(({ migrations }) => migrations.run !== undefined);
}

/** Returns the databases that a service or a declared account reaches, beginning with the one that it connects to. */
export function databaseNamesOf(
  app: Pick<App, 'name' | 'database'>,
  { databases = [] }: Pick<Service, 'databases'>,
): readonly [string, ...string[]] {
  const [first = mainDatabaseName(app), ...others] = databases;
  return [first, ...others];
}

/** Returns the account with which a service logs in. One that changes the schema is the migrator of its first database. */
export function accountOf(app: Pick<App, 'name' | 'database'>, service: Service): string {
  const [first] = databaseNamesOf(app, service);
  return service.changesSchema === true
    ? migratorOf(first, mainDatabaseName(app))
    : serviceUser(service.name);
}

/** Returns the service whose program and environment a database's `migrations.run` uses. */
export function migratingService(
  app: WithDatabases & Pick<App, 'services'>,
  { name, migrations }: AppDatabase,
): Service | undefined {
  if (migrations?.run === undefined) return undefined;
  return app.services.find((service) =>
    migrations.service === undefined
      ? databaseNamesOf(app, service).includes(name)
      : service.name === migrations.service,
  );
}

/** Returns the services that log in as a migrator, always or for `migrations.run`. */
export function schemaChangers(app: App): Service[] {
  const migrating = databasesOf(app).map((database) => migratingService(app, database));
  return app.services.filter((service) => service.changesSchema === true || migrating.includes(service));
}

/** Returns the variable with the URL of a database that is not a service's first. Rails looks for the same name. */
export function urlVariable(database: string): string {
  return `${database.toUpperCase().replaceAll('-', '_').replace(/^\d/, '_$&')}_DATABASE_URL`;
}

/** Returns those variables of a service with their databases, except the ones that it sets itself or has declined. */
export function otherUrlVariables(service: Service): (readonly [variable: string, database: string])[] {
  const { databases = [], databaseVariables, env } = service;
  const others = databaseVariables === 'none' ? [] : databases.slice(1);
  return others.map((name) => [urlVariable(name), name] as const).filter(([variable]) => !(variable in env));
}
