/** Migrations that a program of the application's own applies, such as that of a framework. */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { UserError } from '../../app/failure.ts';
import type { App } from '../../app/model.ts';
import { GALERA_REFUSAL } from '../../database/tables/table-safety.ts';
import { amongMigrators } from '../../migration/among-migrators.ts';
import type { ReportProgress } from '../../migration/progress.ts';
import type { Surroundings } from './environment.ts';
import { lastText, sizeOf } from './log-file.ts';
import { logFile } from './machine-instances.ts';
import type { ProcessTable } from './process-table.ts';
import { serviceEnvironment, type Endpoints } from './service-environment.ts';
import { shellCommand } from './shell-command.ts';

/** Its process, and its log. */
export const MIGRATIONS = 'migrations';

export interface MigrationCommand {
  /** Of the command and its environment, in place of that of a set of files: nobody knows what it would do. */
  readonly id: string;
  readonly run: string;
  /** That of a service, with the account that may change the schema. */
  readonly env: Readonly<Record<string, string>>;
  /** The migrator's. */
  readonly url: string;
}

/** @param endpoints with the migrator's account */
export async function migrationCommand(
  app: App,
  endpoints: Endpoints,
  around: Surroundings,
): Promise<MigrationCommand | undefined> {
  const { run, service: name = app.services[0]?.name } = app.migrations ?? {};
  const service = app.services.find((candidate) => candidate.name === name);
  const { databaseUrl: url } = endpoints;
  if (run === undefined || service === undefined || url === undefined) return undefined;
  const env = { ...(await serviceEnvironment(app, service, endpoints, around)).all, INSTANCE: MIGRATIONS };
  const entries = Object.entries(env).toSorted(([a], [b]) => (a < b ? -1 : 1));
  const id = createHash('sha256')
    .update(JSON.stringify([run, entries]))
    .digest('hex')
    .slice(0, 16);
  return { id, run, env, url };
}

export interface CommandPlace {
  readonly table: ProcessTable;
  readonly folder: string;
  readonly logs: string;
}

/** How long it may take to end when it is told to; ms. */
const END_WITHIN = 10_000;
const POLL = 20;
/** How much of its output a failure shows, in bytes. */
const SHOWN = 1_500;

/**
 * Runs it to its end, as the only migrator. One that an earlier controller has started comes to its end before.
 * @throws UserError when it fails: only the user can correct that
 */
export async function runMigrationCommand(
  command: MigrationCommand,
  { table, folder, logs }: CommandPlace,
  { signal, progress }: { readonly signal: AbortSignal; readonly progress: ReportProgress },
): Promise<void> {
  const output = logFile(logs, MIGRATIONS);
  await untilEnded(table, signal);
  const before = await sizeOf(output);
  const text = await amongMigrators({ url: command.url, signal, progress }, async () => {
    progress({ kind: 'note', text: command.run });
    const { env } = command;
    await table.start(
      { id: MIGRATIONS, host: '', port: 0 },
      { ...shellCommand(command.run), env, cwd: folder, output },
    );
    await untilEnded(table, signal);
    return table.get(MIGRATIONS)?.exit;
  });
  signal.throwIfAborted();
  await table.forget(MIGRATIONS);
  if (text === 'exit code 0') return;
  const said = (await lastText(output, Math.min(SHOWN, (await sizeOf(output)) - before))).trim();
  const hint = said.includes('Galera replication not supported') ? `\n${GALERA_REFUSAL}` : '';
  throw new UserError(`${command.run}: ${text ?? 'ended'}; see: holdfast logs ${MIGRATIONS}\n${said}${hint}`);
}

export async function endMigrationCommand(table: ProcessTable): Promise<void> {
  await untilEnded(table, AbortSignal.abort());
}

async function untilEnded(table: ProcessTable, signal: AbortSignal): Promise<void> {
  let killAt = Infinity;
  while (table.isRunning(MIGRATIONS)) {
    if (signal.aborted && killAt === Infinity) {
      table.signal(MIGRATIONS, 'SIGTERM');
      killAt = performance.now() + END_WITHIN;
    }
    if (performance.now() > killAt) table.signal(MIGRATIONS, 'SIGKILL');
    await sleep(POLL);
  }
}
