import type { App } from '../app/model.ts';
import { servicesWithAccount } from '../app/service-access.ts';
import { settingsWithPolicy } from '../database/account-limits.ts';
import type { DatabaseSettings } from '../database/settings/setting-notation.ts';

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
