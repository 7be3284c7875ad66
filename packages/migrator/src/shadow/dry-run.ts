/**
 * The dry run: runs statements on the shadow one by one, as the migrator would, and records what each does to the
 * schema. The server's command counters (Com_…) show what kind of statement it was, and also count what a routine runs.
 */

import type { Connection } from 'mysql2/promise';
import { isFatal } from '@holdfast/mariadb';
import { isPlainSetting, leadingWords } from '../sql/allowed-statement.ts';
import { altersTable, chosenAlgorithm } from '../sql/altered-table.ts';
import type { ClockTimes } from './clock-times.ts';
import { reasonOf, type SqlSessionSettings } from '../connection/connect.ts';
import type { Schema } from '../schema/fingerprint.ts';
import { isSyntaxError, withoutIgnoredSpace } from '../sql/ignore-space.ts';
import type { MigrationFile, Statement } from '../files/migration-set.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';
import { sendSetting } from '../session-state/send-setting.ts';
import { mayLeaveTraces } from '../session-state/session-traces.ts';
import { commandCounts, DryRunSession, type CommandCounts } from './dry-run-session.ts';
import { SchemaReader } from './schema-reader.ts';
import type { ShadowServer } from './shadow-server.ts';
import { shareFile } from './tablespace.ts';

/** A statement with its file. */
export interface MigrationStep {
  readonly file: MigrationFile;
  readonly statement: Statement;
}

/** What one statement did on the shadow. */
export interface DryRunStep {
  /** The schema fingerprint before the statement. */
  readonly before: string;
  /**
   * The fingerprint after it. It is absent if the statement failed in a way that leaves its effect on the live server
   * unknown.
   */
  readonly after?: string;
  /** The statement was exactly one schema change. */
  readonly isSingle: boolean;
  readonly changes: SchemaChange;
  /** For an ALTER TABLE, whether it rewrites no rows and builds no index. It is set only if that was checked. */
  readonly isInstant?: boolean;
  /** The server's error, if the statement failed. */
  readonly error?: string;
}

export interface DryRun {
  /** One result per step, up to and including the first with an unknown outcome. */
  readonly steps: readonly DryRunStep[];
  /** The schema after the last of those steps. */
  readonly end: Schema;
}

export interface DryRunContext {
  readonly shadow: ShadowServer;
  readonly database: string;
  /** The settings of the live connection. See connect.ts. */
  readonly session: SqlSessionSettings;
  readonly signal: AbortSignal;
  /** The accounts that have migrated the live database. See migrators.ts. */
  readonly migrators?: readonly string[];
  /** When the time-dependent files were applied. */
  readonly times?: ClockTimes;
  /** Whether to check which changes are instant. */
  readonly asksInstant?: boolean;
}

/** The timeout of one statement on the shadow, in seconds. Its tables are small, but the machine may be slow. */
const statementSeconds = 600;
/** The lock timeout, in seconds. No other session holds locks on the shadow. */
const lockSeconds = 60;

/**
 * The idle timeout, in seconds. It is long because a busy machine may starve this process, and the shadow exits with it
 * anyway.
 */
const idleTimeoutSeconds = 86_400;

const settingCommand = 'set_option';
/** Commands that change no schema. */
const dataCommands = new Set([
  'delete',
  'delete_multi',
  'do',
  'insert',
  'insert_select',
  'load',
  'replace',
  'replace_select',
  'select',
  settingCommand,
  'update',
  'update_multi',
]);
/** Commands that run other commands, which are counted too. */
const frames = new Set([
  'call_procedure',
  'compound_sql',
  'dealloc_sql',
  'execute_immediate',
  'execute_sql',
  'prepare_sql',
]);
/** Commands that the dry run itself sends. An admin command is a keepalive ping. */
const ownCommands = new Set(['admin_commands', 'begin', 'commit', 'rollback', 'show_status']);

/** Statements with these first words do the same with autocommit as in the transaction that the migrator opens. */
const selfContained = new Set(['ALTER', 'CREATE', 'DELETE', 'DROP', 'INSERT', 'RENAME', 'REPLACE', 'UPDATE']);

export interface DryRunOptions {
  readonly settings?: readonly Statement[];
  readonly thorough?: boolean;
  /** Called with each step's result as soon as it is known. */
  readonly onStep?: (step: DryRunStep) => void;
}

/**
 * Runs `steps` in order, after the session statements in `settings`. With `thorough` it reads the whole schema after
 * each statement.
 * @returns undefined if incremental schema reading missed a change
 */
export async function dryRun(
  context: DryRunContext,
  steps: readonly MigrationStep[],
  { settings = [], thorough = false, onStep = () => undefined }: DryRunOptions = {},
): Promise<DryRun | undefined> {
  const connection = await context.shadow.connect();
  const reader = await beginReading(context, thorough);
  const definitions = [...reader.known.values()];
  await shareFile(connection, [...definitions, ...steps.map(({ statement }) => statement.sql)]);
  const session = {
    ...context.session,
    max_statement_time: statementSeconds,
    lock_wait_timeout: lockSeconds,
    wait_timeout: idleTimeoutSeconds,
  };
  const files = new DryRunSession(connection, { ...context, session }, settings);
  const results: DryRunStep[] = [];
  for (const step of steps) {
    context.signal.throwIfAborted();
    const counts = await files.enter(step.file);
    const executed = await executeStep({ stage: context, connection, counts }, step.statement.sql);
    if (executed.error !== undefined) await context.shadow.requireRoom();
    const outcome = await judge(reader, step.statement.sql, executed);
    results.push(outcome);
    onStep(outcome);
    if (outcome.after === undefined) break;
    files.ran(mayLeaveTraces(step.statement.sql, outcome), executed.counts);
  }
  return (await reader.isRight()) ? { steps: results, end: reader.known } : undefined;
}

async function beginReading(
  { shadow, database, migrators = [] }: DryRunContext,
  thorough: boolean,
): Promise<SchemaReader> {
  const connection = await shadow.connect({ multipleStatements: true });
  return SchemaReader.begin({ connection, database, migrators, thorough });
}

async function judge(reader: SchemaReader, sql: string, executed: Executed): Promise<DryRunStep> {
  const { commands, error, isInstant } = executed;
  const before = reader.fingerprint;
  const names = commands.map(([name]) => name);
  const changes = changesNoSchema(executed) ? [] : await reader.after(sql, names);
  // It is unknown what a routine or a schema change would have done if it had not failed.
  const isOpen = error !== undefined && !names.every((name) => dataCommands.has(name));
  if (isOpen) return { before, isSingle: false, changes: [], error };
  const isSingle = !changesNoSchema(executed) && commands.length === 1 && commands[0]?.[1] === 1;
  return {
    before,
    after: reader.fingerprint,
    isSingle,
    changes,
    ...(isInstant === undefined ? {} : { isInstant }),
    ...(error === undefined ? {} : { error }),
  };
}

function changesNoSchema({ commands }: Executed): boolean {
  return commands.every(([name]) => dataCommands.has(name) || frames.has(name));
}

interface Executed {
  /** The counters after the statement. */
  readonly counts: CommandCounts;
  /** Each command that the server counted, with its count. */
  readonly commands: readonly (readonly [name: string, count: number])[];
  readonly error?: string;
  readonly isInstant?: boolean;
}

/** Runs a statement. With `asksInstant`, an ALTER TABLE is first tried with the instant algorithm. */
async function executeStep(
  { stage, connection, counts }: { stage: DryRunContext; connection: Connection; counts: CommandCounts },
  sql: string,
): Promise<Executed> {
  if (stage.asksInstant !== true || !altersTable(sql)) return executeEitherWay(connection, sql, counts);
  const instant = await execute(connection, `SET STATEMENT alter_algorithm = 'INSTANT' FOR ${sql}`, counts);
  if (instant.error === undefined) {
    const chosen = chosenAlgorithm(sql);
    return { ...instant, isInstant: chosen === undefined || chosen === 'INSTANT' };
  }
  // The instant attempt failed before changing anything. Any other error will occur again.
  return { ...(await execute(connection, sql, instant.counts)), isInstant: false };
}

/** Retries without IGNORE_SPACE, as on the live server. See ignore-space.ts. */
async function executeEitherWay(
  connection: Connection,
  sql: string,
  counts: CommandCounts,
): Promise<Executed> {
  const executed = await execute(connection, sql, counts);
  if (!isSyntaxError(executed.error)) return executed;
  const again = await withoutIgnoredSpace(connection, async () =>
    execute(connection, sql, await commandCounts(connection)),
  );
  if (!again || isSyntaxError(again.error)) return executed;
  return { ...again, counts: await commandCounts(connection) };
}

/** @param counted the counters before the statement */
async function execute(connection: Connection, sql: string, counted: CommandCounts): Promise<Executed> {
  let error: string | undefined;
  const needsTransaction = !selfContained.has(leadingWords(sql, 1)[0] ?? '');
  try {
    if (needsTransaction) await connection.query('START TRANSACTION');
    await (isPlainSetting(sql) ? sendSetting(connection, sql) : connection.query(sql));
    if (needsTransaction) await connection.query('COMMIT');
  } catch (cause) {
    if (isFatal(cause)) throw cause;
    error = reasonOf(cause);
    await connection.query('ROLLBACK');
  }
  const counts = await commandCounts(connection);
  const commands = [...counts]
    .map(([name, count]) => [name, count - (counted.get(name) ?? 0)] as const)
    .filter(([name, count]) => count > 0 && !ownCommands.has(name));
  return { counts, commands, ...(error === undefined ? {} : { error }) };
}
