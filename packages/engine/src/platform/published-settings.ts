import type { App } from '../../../spec/src/model.ts';
import { servicesWithAccount } from '../../../spec/src/service-access.ts';
import { settingsWithPolicy } from '../../../mariadb/src/account-limits.ts';
import type { DatabaseSettings } from '../../../mariadb/src/settings/setting-notation.ts';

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
