/** `holdfast database shell`, `dump` and `import`. */
import { open } from 'node:fs/promises';
import { resolve } from 'node:path';
import { Readable } from 'node:stream';
import { EXIT_FAILED, messageOf, UserError } from '../base/errors.ts';
import { counted, duration, megabytes } from '../base/format.ts';
import { connect } from '../client/connect.ts';
import { dumpDatabase, dumpToFile } from '../client/database/dump.ts';
import { importDatabase, type ImportResult } from '../client/database/import.ts';
import { runShell, runStatement } from '../client/database/shell.ts';
import type { SqlAccess } from '../client/database/sql-access.ts';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { TransferProgress } from './display/transfer-progress.ts';

export interface ShellOptions extends CommonOptions {
  readonly execute?: string;
  readonly read?: boolean;
}

export interface ImportOptions extends CommonOptions {
  readonly replace?: boolean;
  readonly database?: string;
  readonly allowNoPrimaryKey?: boolean;
}

/** The size of each read from a file, in bytes. */
const READ_BYTES = 1024 ** 2;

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
  return database.access({ read: options.read === true });
}

/** @param file `-` is stdout */
export async function databaseDump(
  file: string,
  options: CommonOptions,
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
  await dumpToFile(access, resolve(cwd, file), request);
  progress.end();
  if (options.json === true) printJson(context, { file: resolve(cwd, file), bytes: progress.bytes });
  else print(context, `Dumped ${megabytes(progress.bytes)} of SQL to ${file}.`);
  return 0;
}

/** @param file `-` is stdin */
export async function databaseImport(
  file: string,
  options: ImportOptions,
  context: CommandContext,
): Promise<number> {
  const began = performance.now();
  const { stream, size } = await openDump(file, context);
  try {
    using progress = new TransferProgress(context.stderr, 'importing', size);
    const target = { ...targetOf(options, context), notify: progress.say };
    const source = (async function* (): AsyncGenerator<Buffer, void> {
      for await (const chunk of stream as AsyncIterable<Buffer>) {
        progress.bytes += chunk.length;
        yield chunk;
      }
    })();
    const { replace, database, allowNoPrimaryKey } = options;
    const request = { source, name: file === '-' ? 'stdin' : file, replace, database, allowNoPrimaryKey };
    const result = await importDatabase(await connect(target), request, target);
    progress.end();
    if (options.json === true) printJson(context, result);
    else print(context, summary(result, performance.now() - began, options));
    return 0;
  } finally {
    stream.destroy();
  }
}

async function openDump(file: string, { cwd }: CommandContext): Promise<{ stream: Readable; size?: number }> {
  if (file === '-') {
    if (!process.stdin.isTTY) return { stream: process.stdin };
    throw new UserError('- reads the dump from stdin: pipe it in, or name its file');
  }
  const handle = await open(resolve(cwd, file)).catch((error: unknown) => {
    throw new UserError(`cannot read ${file}: ${messageOf(error)}`);
  });
  const stats = await handle.stat();
  if (stats.isDirectory()) {
    await handle.close();
    throw new UserError(`${file} is a folder: name the dump's file`);
  }
  return {
    stream: handle.createReadStream({ highWaterMark: READ_BYTES }),
    ...(stats.isFile() && { size: stats.size }),
  };
}

function summary(
  { database, tables, rows, notes, next }: ImportResult,
  ms: number,
  options: CommonOptions,
): string {
  const where = (['app', 'context', 'namespace'] as const)
    .flatMap((flag) => (options[flag] === undefined ? [] : [` --${flag} ${options[flag]}`]))
    .join('');
  const steps = {
    baseline: [
      'Next, name the last migration that the dump already contains, and apply the later ones:',
      `  holdfast migrate baseline VERSION --reason 'imported a dump'${where}`,
    ],
    'take-over': [
      "Next, adopt the other tool's migration history in the dump, and apply the later migrations:",
      `  holdfast migrate take-over${where}`,
    ],
  };
  return [
    `Imported ${counted(tables, 'table')} with ${counted(rows, 'row')} into ${database} in ${duration(ms)}.`,
    ...notes,
    ...(next === null ? [] : [...steps[next], `  holdfast migrate run${where}`]),
  ].join('\n');
}
