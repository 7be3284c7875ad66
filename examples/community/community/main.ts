/**
 * The stateless service. It serves the web page, and members, balances and transfers from MariaDB. It is ready only
 * while the database responds, because it has nothing to serve otherwise.
 */
import { checkDatabase, openPool } from '../shared/database.ts';
import { newLifecycle, serveUntilSignal, serviceApp } from '../shared/service.ts';
import { readSettings } from '../shared/settings.ts';
import { addPage } from './page.ts';
import { addCommunityRoutes } from './routes.ts';

const settings = readSettings(process.env);
const pool = openPool(settings.databaseUrl);
const replicas = settings.databaseReadUrl === undefined ? undefined : openPool(settings.databaseReadUrl);
const lifecycle = newLifecycle();
const app = serviceApp(settings.instance, lifecycle, () => checkDatabase(pool));
await addPage(app);
addCommunityRoutes(app, { instance: settings.instance, tokenKey: settings.tokenKey, pool, replicas });
await serveUntilSignal(app, settings, lifecycle);
await Promise.all([pool.end(), replicas?.end()]);
