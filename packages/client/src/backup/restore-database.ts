/** Takes one database back, while the others and the volumes go on. */
import { sentAt, type RequestOf, type RestorePlan, type RestoreTarget } from '@holdfast/backup';
import { timeText } from '@holdfast/base/text';
import { parseConnectionUrl } from '@holdfast/mariadb';
import { databaseNamesOf, databasesOf, requireDatabase, type App, type AppDatabase } from '@holdfast/spec';
import type { AppClient, Target } from '../app-client.ts';
import { connect } from '../connect.ts';
import type { ShowProgress } from './backup-access.ts';
import type { RebuildRequest } from './rebuild.ts';
import { restartsAfter } from './restarts.ts';
import { continueAfterRestore, needsHold, requireOwn, type PlannedRestore } from './restore.ts';

export async function planDatabaseRestore(
  target: Target,
  to: RestoreTarget,
  { database: name, identities }: Pick<RebuildRequest, 'identities'> & { readonly database: string },
  progress: ShowProgress,
): Promise<PlannedRestore> {
  const client = await connect(target);
  const access = await client.backup();
  const { app } = access;
  const database = requireDatabase(app, name);
  const source = { identities };
  const whole = await access.run(
    'plan',
    { source, target: sentAt(inDatabase(to, name), Date.now()) },
    progress,
  );
  requireOwn(whole);
  const plan = { ...whole, tables: ownTables(whole, database, app) };
  // Without having read every later write, the plan cannot tell whose migrations those were.
  const holdsMigrations = await needsHold(
    access,
    { source, plan: whole.isAllRead ? plan : whole, state: null },
    name,
  );
  const users = app.services.filter((service) => databaseNamesOf(app, service).includes(name));
  return {
    plan,
    volumes: undefined,
    notes: [
      `The other databases and the volumes stay as they are. What services write to ${name} until the switch is undone too.`,
    ],
    isRebuild: false,
    restarts: restartsAfter({ ...app, services: users }),
    async apply(show) {
      const login = await migratorLogin(client, name);
      const { undo, isHeld, inexact } = await access.run(
        'database',
        { source, plan, login, holdsMigrations },
        show,
      );
      const state = { app, plan, isHeld, hasLedger: database.isMain };
      return {
        undo: undo ?? plan.archivedUntil,
        undoTarget: timeText(undo ?? plan.archivedUntil),
        migrationsHeld: holdsMigrations,
        inexact,
        ledger: await continueAfterRestore(client, state, target, show),
      };
    },
  };
}

/** Makes `--before` look only at one database. */
export function inDatabase(target: RestoreTarget, database: string): RestoreTarget {
  return target.kind === 'migration' || target.kind === 'statement' ? { ...target, database } : target;
}

/** @throws UserError when the application has no such database */
export async function migratorLogin(
  client: AppClient,
  database: string,
): Promise<RequestOf<'database'>['login']> {
  await using access = await (await client.database()).access({ database });
  const { user, password } = parseConnectionUrl(access.url);
  return { database, user, password };
}

/** A plan names a table with its database, unless that is the main one. */
function ownTables({ tables }: RestorePlan, { name, isMain }: AppDatabase, app: App): RestorePlan['tables'] {
  const prefixes = databasesOf(app).map((one) => `${one.name}.`);
  const entries = Object.entries(tables).flatMap(([table, count]) => {
    if (isMain) return prefixes.some((prefix) => table.startsWith(prefix)) ? [] : [[table, count] as const];
    return table.startsWith(`${name}.`) ? [[table.slice(name.length + 1), count] as const] : [];
  });
  return Object.fromEntries(entries);
}
