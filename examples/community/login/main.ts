/**
 * The stateful service. It checks passwords and keeps sessions in memory, where `holdfast/session` moves them with
 * their users and replicates them.
 */
import { sessionsFromEnvironment } from 'holdfast/session';
import { checkDatabase, openPool } from '../shared/database.ts';
import { newLifecycle, serveUntilSignal, serviceApp } from '../shared/service.ts';
import { readSettings } from '../shared/settings.ts';
import { addLoginRoutes } from './routes.ts';
import type { LogIn } from './log-ins.ts';
import { WorkQueue } from './work-queue.ts';

/** Hashing may use two of the four threads in Node's pool. A hundred waiting logins take about four seconds. */
const HASHING = { running: 2, waiting: 100 };

const settings = readSettings(process.env);
const pool = openPool(settings.databaseUrl);
const lifecycle = newLifecycle();
const sessions = sessionsFromEnvironment<readonly LogIn[]>({ formatVersion: 1 });
const checkReady = onceOnly(() => checkDatabase(pool));
const app = serviceApp(settings.instance, lifecycle, checkReady);
addLoginRoutes(app, {
  instance: settings.instance,
  tokenKey: settings.tokenKey,
  pool,
  sessions,
  hashing: new WorkQueue(HASHING),
});
await serveUntilSignal(app, settings, lifecycle, sessions);
await pool.end();

/**
 * The service needs the database to become ready, but not to stay ready. Existing sessions still work without it, and
 * only new logins fail with 503.
 */
function onceOnly(check: () => Promise<void>): () => Promise<void> {
  let done = false;
  return async () => {
    if (!done) await check();
    done = true;
  };
}
