/** Runs the application's own migration command, such as a framework's. */
import { stripVTControlCharacters } from 'node:util';
import type { RowDataPacket } from 'mysql2/promise';
import { shortDigest, sleep, UserError } from '@holdfast/base';
import { duration, excerpt, quoted, shellCommand } from '@holdfast/base/text';
import { MAY_HANG_AFTER_MS } from '@holdfast/engine/platform';
import { takeDonorLock } from '@holdfast/mariadb-ha/cluster';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import { engineRefusal } from '@holdfast/mariadb/tables';
import { requireNoHold, withMigrationLocks, type ReportProgress } from '@holdfast/migrator';
import type { App, Service } from '@holdfast/spec';
import type { MachineContext } from '../instances/environment.ts';
import { lastText, sizeOf } from '../processes/log-file.ts';
import { logFile } from '../instances/machine-instances.ts';
import type { ProcessTable } from '../processes/process-table.ts';
import { workingFolder } from '../instances/working-folder.ts';
import { serviceEnvironment, type Endpoints } from '../instances/service-environment.ts';
import type { StateFolder } from '../state/state-folder.ts';
import { notingCommandEnd } from './command-end.ts';

/** The id of its process and the name of its log. */
export const MIGRATIONS = 'migrations';

/** The primary looks for schema changes twice a second. The release can wait for their comparison only once that is announced. */
const NOTICE_MS = 1_200;

export interface MigrationCommand {
  /**
   * The hash that stands in for a migration set. Holdfast cannot know what the command will do, so it covers the
   * command and its environment.
   */
  readonly id: string;
  readonly run: string;
  /** The service's working directory. */
  readonly folder: string;
  /** A service's environment, with the account that may change the schema. */
  readonly env: Readonly<Record<string, string>>;
  /** The migrator's URL of the database whose locks the command holds. */
  readonly url: string;
  readonly isOnGalera: boolean;
  readonly isCompared: boolean;
  /** Where the end of each run is noted. It is unset without backups. */
  readonly notedIn?: StateFolder;
}

interface CommandInput extends Pick<MigrationCommand, 'run' | 'url'> {
  readonly service: Service;
  /** They use the migrator's account. */
  readonly endpoints: Endpoints;
}

export async function migrationCommand(
  app: App,
  { run, service, url, endpoints }: CommandInput,
  context: MachineContext,
): Promise<MigrationCommand> {
  const environment = async (given: Endpoints): Promise<Record<string, string>> => ({
    ...(await serviceEnvironment(app, service, given, context)).all,
    INSTANCE: MIGRATIONS,
  });
  // The proxy's address is left out of the hash, so that the command does not run again for it.
  const env = await environment(endpoints);
  const direct = await environment({ ...endpoints, sqlProxy: undefined });
  const entries = Object.entries(direct).toSorted(([a], [b]) => (a < b ? -1 : 1));
  const id = shortDigest(
    JSON.stringify([run, entries, ...(service.workingDir === undefined ? [] : [service.workingDir])]),
  );
  const noted = app.backup && { notedIn: context.state };
  const isOnGalera = app.database?.topology === 'galera';
  const isCompared = hasSeveralServers(app.database);
  return {
    id,
    run,
    folder: workingFolder(service, context.folder),
    env,
    url,
    isOnGalera,
    isCompared,
    ...noted,
  };
}

export interface MigrationCommandContext {
  readonly table: ProcessTable;
  readonly logs: string;
}

/** How long the command may take to exit after SIGTERM, in ms. */
const STOP_TIMEOUT_MS = 10_000;
const POLL = 20;
/** The amount of output that is read for an error message, and for a progress report, in bytes. */
const READ_BYTES = { error: 1_048_576, progress: 1_500 } as const;
/** The interval between progress reports, in ms. */
const REPORT_INTERVAL = 1_000;
/** The longest last line in a progress report, in characters. */
const LINE_LENGTH = 200;

export interface CommandRun {
  readonly signal: AbortSignal;
  readonly progress: ReportProgress;
  /**
   * Returns the current `migrations.timeout` in ms. It is polled, so that a new limit applies to a command that is
   * already hanging.
   */
  readonly timeout: () => number | undefined;
}

/**
 * Runs the command to completion under the migration lock. It first waits for a command that an earlier controller
 * started.
 * @throws UserError when the command fails or times out, which only the user can fix
 */
export async function runMigrationCommand(
  command: MigrationCommand,
  { table, logs }: MigrationCommandContext,
  run: CommandRun,
): Promise<void> {
  const { signal, progress } = run;
  const output = logFile(logs, MIGRATIONS);
  await supervise(table, run, () => outputSince(output, 0));
  const before = await sizeOf(output);
  const text = await withMigrationLocks({ url: command.url, signal, progress }, async ({ connection }) => {
    await requireNoHold(connection);
    if (command.isOnGalera) {
      progress({ kind: 'note', text: 'waits for any clone or base backup to end' });
      await takeDonorLock(async (sql) => (await connection.query<RowDataPacket[]>(sql))[0], signal);
    }
    const { env, folder, notedIn } = command;
    const start = async (): Promise<void> => {
      await table.start(
        { id: MIGRATIONS, host: '', port: 0 },
        { ...shellCommand(command.run), env, cwd: folder, output },
      );
      await supervise(table, run, () => outputSince(output, before));
    };
    await (notedIn === undefined ? start() : notingCommandEnd(notedIn, connection, start));
    return table.get(MIGRATIONS)?.exit;
  });
  signal.throwIfAborted();
  await table.forget(MIGRATIONS);
  if (text === 'exit code 0') return command.isCompared ? sleep(NOTICE_MS, signal) : undefined;
  const said = await outputSince(output, before, READ_BYTES.error);
  const lines = [
    `${command.run}: ${text ?? 'ended'}; see: holdfast logs ${MIGRATIONS}`,
    quoted(excerpt(said)),
    engineRefusal(said),
  ];
  throw new UserError(lines.filter((line) => line !== undefined).join('\n'));
}

export async function stopMigrationCommand(table: ProcessTable): Promise<void> {
  table.signal(MIGRATIONS, 'SIGTERM');
  await table.untilEnded(MIGRATIONS, STOP_TIMEOUT_MS, new AbortController().signal);
}

/** Reports progress until the command exits, and stops it on timeout or abort. */
async function supervise(
  table: ProcessTable,
  { signal, progress, timeout }: CommandRun,
  output: () => Promise<string>,
): Promise<void> {
  let reportAt = 0;
  while (table.isRunning(MIGRATIONS) && !signal.aborted) {
    const { startedAt = 0, identity } = table.get(MIGRATIONS) ?? {};
    const elapsed = Date.now() - startedAt;
    const limit = timeout() ?? Infinity;
    if (elapsed > limit) {
      // The reason replaces the exit code, which may be 0 after SIGTERM.
      await table.update(MIGRATIONS, { stopReason: `stopped after ${duration(limit)} (migrations.timeout)` });
      break;
    }
    if (identity !== undefined && performance.now() >= reportAt) {
      reportAt = performance.now() + REPORT_INTERVAL;
      progress({ kind: 'note', text: describeRunning(identity.pid, elapsed, await output()) });
    }
    await sleep(POLL);
  }
  await stopMigrationCommand(table);
}

function describeRunning(pid: number, elapsed: number, output: string): string {
  const line =
    stripVTControlCharacters(output)
      .split(/[\r\n]/)
      .at(-1)
      ?.slice(0, LINE_LENGTH) ?? '';
  const said = line === '' ? 'no output yet' : `last output: ${quoted(JSON.stringify(line))}`;
  const advice =
    elapsed < MAY_HANG_AFTER_MS
      ? ''
      : `. If it hangs, stop it with kill -TERM -${pid}, or set migrations.timeout`;
  return `the command has been running for ${duration(elapsed)} (pid ${pid}), ${said}${advice}`;
}

/** Returns the end of the output after byte `before`. A log that is now shorter has been rotated. */
async function outputSince(log: string, before: number, most: number = READ_BYTES.progress): Promise<string> {
  const size = await sizeOf(log);
  if (size === 0) return '';
  return (await lastText(log, Math.min(most, size < before ? size : size - before))).trim();
}
