import { settingsWithPolicy } from '@holdfast/mariadb-ha/settings';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { servicesWithAccount, type App } from '@holdfast/spec';

/** Returns what a platform publishes to the running database servers of an application. */
export function publishedSettings(app: Pick<App, 'services' | 'database'>): DatabaseSettings {
  const { database } = app;
  if (database === undefined || database.topology === 'external') return {};
  const services = servicesWithAccount(app).map(({ name, instances, changesSchema }) => ({
    name,
    maxInstances: instances.max,
    changesSchema,
  }));
  return settingsWithPolicy({ services, accounts: database.accounts, settings: database.settings });
}
