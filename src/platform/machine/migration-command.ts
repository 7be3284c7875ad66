/** Migrations that a program of the application's own applies, such as that of a framework. */
import { stripVTControlCharacters } from 'node:util';
import { shortDigest } from '../../base/digest.ts';
import { UserError } from '../../base/errors.ts';
import type { App } from '../../app/model.ts';
import { duration } from '../../base/format.ts';
import { sleep } from '../../base/sleep.ts';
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
  const id = shortDigest(JSON.stringify([run, entries]));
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
/** How often a running command is reported; ms. */
const REPORT_INTERVAL = 1_000;
/** How much of its last line is reported, in characters. */
const LINE_LENGTH = 200;

export interface CommandRun {
  readonly signal: AbortSignal;
  readonly progress: ReportProgress;
  /** The current `migrations.timeout` in ms. It is read again and again, so a new limit applies to a command that hangs already. */
  readonly timeout: () => number | undefined;
}

/**
 * Runs it to its end, as the only migrator. One that an earlier controller has started comes to its end before.
 * @throws UserError when it fails or times out: only the user can correct that
 */
export async function runMigrationCommand(
  command: MigrationCommand,
  { table, folder, logs }: CommandPlace,
  run: CommandRun,
): Promise<void> {
  const { signal, progress } = run;
  const output = logFile(logs, MIGRATIONS);
  await supervise(table, run, () => outputSince(output, 0));
  const before = await sizeOf(output);
  const text = await amongMigrators({ url: command.url, signal, progress }, async () => {
    const { env } = command;
    await table.start(
      { id: MIGRATIONS, host: '', port: 0 },
      { ...shellCommand(command.run), env, cwd: folder, output },
    );
    await supervise(table, run, () => outputSince(output, before));
    return table.get(MIGRATIONS)?.exit;
  });
  signal.throwIfAborted();
  await table.forget(MIGRATIONS);
  if (text === 'exit code 0') return;
  const said = await outputSince(output, before);
  const hint = said.includes('Galera replication not supported') ? `\n${GALERA_REFUSAL}` : '';
  throw new UserError(`${command.run}: ${text ?? 'ended'}; see: holdfast logs ${MIGRATIONS}\n${said}${hint}`);
}

export async function endMigrationCommand(table: ProcessTable): Promise<void> {
  table.signal(MIGRATIONS, 'SIGTERM');
  await table.untilEnded(MIGRATIONS, END_WITHIN, new AbortController().signal);
}

/** Reports the command until it exits, and stops it at the time limit or the signal. */
async function supervise(
  table: ProcessTable,
  { signal, progress, timeout }: CommandRun,
  output: () => Promise<string>,
): Promise<void> {
  let reportAt = 0;
  while (table.isRunning(MIGRATIONS) && !signal.aborted) {
    const { startedAt = 0, identity } = table.get(MIGRATIONS) ?? {};
    const [elapsed, limit = Infinity] = [Date.now() - startedAt, timeout()];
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
  await endMigrationCommand(table);
}

function describeRunning(pid: number, elapsed: number, output: string): string {
  const line =
    stripVTControlCharacters(output)
      .split(/[\r\n]/)
      .at(-1)
      ?.slice(0, LINE_LENGTH) ?? '';
  const said = line === '' ? 'no output yet' : `last output: ${JSON.stringify(line)}`;
  return (
    `the command has been running for ${duration(elapsed)} (pid ${pid}), ${said}. ` +
    `If it hangs, stop it with kill -TERM -${pid}, or set migrations.timeout`
  );
}

/** The end of what was written after the log had `before` bytes. A log that is shorter now has been rotated. */
async function outputSince(log: string, before: number): Promise<string> {
  const size = await sizeOf(log);
  if (size === 0) return '';
  return (await lastText(log, Math.min(SHOWN, size < before ? size : size - before))).trim();
}
