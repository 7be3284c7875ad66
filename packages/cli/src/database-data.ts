/** `holdfast database shell`, `dump` and `drop`. */
import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { EXIT_FAILED, UserError } from '@holdfast/base';
import { megabytes } from '@holdfast/base/text';
import { connect } from '@holdfast/client';
import type { SqlAccess } from '@holdfast/client/database';
import { dropDatabase, requireDroppable } from './operations/database/drop.ts';
import { dumpDatabase, dumpToFile } from './operations/database/dump.ts';
import { runShell, runStatement } from './operations/database/shell.ts';
import { keepPrivate } from '@holdfast/machine';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { requireConsent } from './consent.ts';
import type { DatabaseOption } from './commands/define.ts';
import { print, printJson } from './display/output.ts';
import { TransferProgress } from './display/transfer-progress.ts';

export interface ShellOptions extends CommonOptions, DatabaseOption {
  readonly execute?: string;
  readonly read?: boolean;
}

/** @returns 1 when a statement failed */
export async function databaseShell(options: ShellOptions, context: CommandContext): Promise<number> {
  const { execute: sql, read = false } = options;
  if (options.json === true) return printStatement(options, context);
  const { stdout, stderr } = context;
  await using access = await accessOf(options, context);
  // The statements go through stdin, which keeps them out of the cluster's audit log.
  const stdin = sql === undefined ? process.stdin : Readable.from([`${sql}\n`]);
  const terminal = sql === undefined && process.stdin.isTTY && stdout.isTTY ? stdout : undefined;
  const isDone = await runShell(access, { stdin, stdout, stderr, terminal, read, asTables: stdout.isTTY });
  return isDone ? 0 : EXIT_FAILED;
}

async function printStatement(options: ShellOptions, context: CommandContext): Promise<number> {
  const { execute: sql, read = false } = options;
  if (sql === undefined) throw new UserError('--json needs a statement: -e SQL');
  await using access = await accessOf(options, context);
  printJson(context, await runStatement(access, { sql, read, signal: context.interrupted }));
  return 0;
}

async function accessOf(options: ShellOptions, context: CommandContext): Promise<SqlAccess> {
  const database = await (await connect(targetOf(options, context))).database();
  return database.access({ read: options.read === true, database: options.database });
}

/** @param file `-` is stdout */
export async function databaseDump(
  file: string,
  options: CommonOptions & DatabaseOption,
  context: CommandContext,
): Promise<number> {
  const { stdout, stderr, interrupted, cwd } = context;
  if (file === '-' && (stdout.isTTY || options.json === true))
    throw new UserError('name a file for the dump, such as: holdfast database dump backup.sql.gz');
  await using access = await accessOf(options, context);
  using progress = new TransferProgress(stderr, 'dumping');
  const request = { interrupted, notify: progress.say, onBytes: (bytes: number) => (progress.bytes = bytes) };
  if (file === '-') {
    await dumpDatabase(access, stdout, request);
    return 0;
  }
  const path = resolve(cwd, file);
  await keepPrivate(targetOf(options, context), { kind: 'dump', path });
  await dumpToFile(access, path, request);
  progress.end();
  if (options.json === true) printJson(context, { file: path, bytes: progress.bytes });
  else print(context, `Dumped ${megabytes(progress.bytes)} of SQL to ${file}.`);
  return 0;
}

export interface DropOptions extends CommonOptions {
  readonly yes?: boolean;
}

export async function databaseDrop(
  name: string,
  options: DropOptions,
  context: CommandContext,
): Promise<number> {
  await using access = await accessOf(options, context);
  requireDroppable(access.app, name);
  if (options.yes !== true)
    await requireConsent(context, `Delete all data of ${name}?`, 'nothing was deleted');
  await dropDatabase(access, name);
  if (options.json === true) printJson(context, { dropped: name });
  else print(context, `The database ${name} is deleted.`);
  return 0;
}
