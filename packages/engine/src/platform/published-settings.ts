/** What a platform publishes to the running database servers of an application. Pure. */
import { accessIn, settingsWithPolicy } from '@holdfast/mariadb-ha/settings';
import { declaredUser, isDeclaredUser, migratorOf, serviceUser } from '@holdfast/mariadb/accounts';
import type { DatabaseAccess, DatabaseSettings } from '@holdfast/mariadb/options';
import {
  databaseNamesOf,
  databasesOf,
  schemaChangers,
  servicesWithAccount,
  type App,
  type ManagedDatabase,
} from '@holdfast/spec';

/**
 * @param inUse the settings that are published now, while instances of another version may run. Those keep their databases, so
 * that they serve until they are replaced, and go on serving if the release fails.
 */
export function publishedSettings(app: App, inUse?: DatabaseSettings): DatabaseSettings {
  const { database } = app;
  if (database === undefined || database.topology === 'external') return {};
  const services = servicesWithAccount(app).map(({ name, instances, changesSchema, spreadReads }) => ({
    name,
    maxInstances: instances.max,
    changesSchema,
    spreadReads,
  }));
  const desired = accessOf(app, database);
  const access = inUse === undefined ? desired : withEarlier(desired, accessIn(inUse), database.name);
  return settingsWithPolicy({
    services,
    accounts: database.accounts,
    settings: database.settings,
    access: access.additional.length === 0 ? undefined : access,
  });
}

function accessOf(app: App, { name: main, accounts = [] }: ManagedDatabase): DatabaseAccess {
  const names = databasesOf(app).map(({ name }) => name);
  const changed = schemaChangers(app).map((service) => databaseNamesOf(app, service));
  const ofMigrator = (name: string): readonly string[] => changed.find(([first]) => first === name) ?? [name];
  return {
    additional: names.slice(1),
    byUser: Object.fromEntries([
      ...names.map((name) => [migratorOf(name, main), ofMigrator(name)] as const),
      ...servicesWithAccount(app).map((one) => [serviceUser(one.name), databaseNamesOf(app, one)] as const),
      ...accounts.map((one) => [declaredUser(one), databaseNamesOf(app, one)] as const),
    ]),
  };
}

/** A person's account is no instance, so it loses a database at once. */
function withEarlier(
  desired: DatabaseAccess,
  earlier: DatabaseAccess | undefined,
  main: string,
): DatabaseAccess {
  const users = new Set([desired, earlier].flatMap((access) => Object.keys(access?.byUser ?? {})));
  const keptBy = (user: string): readonly string[] => {
    if (isDeclaredUser(user)) return [];
    if (earlier !== undefined) return earlier.byUser[user] ?? [];
    // Without additional databases, every service had the main one.
    return user.startsWith(serviceUser('')) ? [main] : [];
  };
  const byUser = [...users].map(
    (user) => [user, [...new Set([...(desired.byUser[user] ?? []), ...keptBy(user)])]] as const,
  );
  return {
    additional: [...new Set([...desired.additional, ...(earlier?.additional ?? [])])],
    byUser: Object.fromEntries(byUser.filter(([, names]) => names.length > 0)),
  };
}

/** Returns whether the file adds a database with `initialData` to servers that have these settings. */
export function addsInitialData(app: App, published: DatabaseSettings): boolean {
  const known = accessIn(published)?.additional ?? [];
  return databasesOf(app).some(
    ({ name, isMain, initialData }) => !isMain && initialData && !known.includes(name),
  );
}

/**
 * Returns whether instances of a version other than the desired one run, or may be started.
 * @param revisions the service and the revision hash of each instance, and of each service of the active version
 */
export function hasOtherVersion(
  desired: Readonly<Record<string, string>>,
  revisions: readonly (readonly [service: string, revision: string | undefined])[],
): boolean {
  return revisions.some(([service, revision]) => desired[service] !== revision);
}
