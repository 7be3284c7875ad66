/** `holdfast database import`. */
import { open } from 'node:fs/promises';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { EXIT_FAILED, messageOf, UserError } from '@holdfast/base';
import { counted, duration, listed, printable } from '@holdfast/base/text';
import { connect, targetFlags, type AppClient, type Target } from '@holdfast/client';
import { databaseClients, restartAndWait } from './operations/database/restart-after-import.ts';
import { importDatabase, type ImportRequest, type ImportResult } from './operations/database/import.ts';
import { importInitialData } from './operations/database/initial-data.ts';
import { switchMaintenance } from './operations/maintenance.ts';
import { connectionUrl, parseConnectionUrl, redacted } from '@holdfast/mariadb';
import { SourceDatabase } from '@holdfast/migrator/import';
import { total } from '@holdfast/base/metrics';
import { adviceFor } from '@holdfast/engine/status';
import { databasesOf, requireDatabase, type AppDatabase } from '@holdfast/spec';
import { targetOf, type CommandContext, type CommonOptions } from './command.ts';
import { print, printJson } from './display/output.ts';
import { TransferProgress } from './display/transfer-progress.ts';
import { askHidden } from './secret.ts';

export interface ImportOptions extends CommonOptions {
  readonly from?: string;
  readonly initialData?: boolean;
  readonly keepSettings?: boolean;
  readonly replace?: boolean;
  /** Whether maintenance is on during the import. Unset asks on a terminal. */
  readonly maintenance?: boolean;
  readonly dryRun?: boolean;
  readonly database?: string;
  readonly into?: string;
  readonly allowNoPrimaryKey?: boolean;
}

interface Input extends Disposable {
  readonly name: string;
  /** The initial data has several files, which are opened later. */
  readonly bytes?: AsyncIterable<Buffer>;
  readonly size?: number;
  readonly server?: SourceDatabase;
}

/** The size of each read from a file, in bytes. */
const READ_BYTES = 1024 ** 2;
const PASSWORD_VARIABLE = 'HOLDFAST_SOURCE_PASSWORD';

const NOTHING_IMPORTED: ImportResult = {
  database: 'the database',
  tables: 0,
  rows: 0,
  history: 'none',
  hasLedger: false,
  dropped: [],
  notes: ['The database keeps what it has, and no longer waits for the initial data.'],
  next: null,
  diverged: [],
};

/** @param file `-` is stdin */
export async function databaseImport(
  file: string | undefined,
  options: ImportOptions,
  context: CommandContext,
): Promise<number> {
  using input = await openInput(file, options, context);
  const client = await connect(targetOf(options, context));
  const own = await targetDatabase(client, options);
  const into = own?.name;
  const closes = await wantsMaintenance(client, options, context);
  const began = performance.now();
  const { name, bytes, size, server } = input;
  using progress = new TransferProgress(context.stderr, 'importing', size);
  const target = { ...targetOf(options, context), notify: progress.say };
  const source = (async function* (): AsyncGenerator<Buffer, void> {
    for await (const chunk of bytes ?? []) {
      progress.bytes += chunk.length;
      yield chunk;
    }
  })();
  const compare: ImportRequest['compare'] =
    server &&
    ((loaded) => {
      progress.end();
      return server.compare(loaded, (table) => progress.say(`comparing ${printable(table)}`));
    });
  const { replace, dryRun, database, allowNoPrimaryKey, keepSettings } = options;
  const check: ImportRequest['check'] = server && ((own) => server.checkSettings(own, keepSettings === true));
  const request = { source, name, check, compare, replace, dryRun, database, into, allowNoPrimaryKey };
  const onBytes = (count: number): void => {
    progress.bytes += count;
  };
  const run = async (): Promise<ImportResult> =>
    bytes === undefined
      ? merged(await importInitialData(client, { replace, dryRun, into, allowNoPrimaryKey, onBytes }, target))
      : importDatabase(client, request, target);
  const imported = await (closes ? inMaintenance(run, client, target) : run());
  const ms = performance.now() - began;
  progress.end();
  const after = isReplacing(options)
    ? await resume({ ...imported, into }, closes, client, targetOf(options, context))
    : { notes: [], code: 0 };
  const result = { ...imported, notes: [...(server?.notes ?? []), ...imported.notes, ...after.notes] };
  if (options.json === true) printJson(context, result);
  else
    print(
      context,
      own === undefined ? summary(result, ms, options) : adviceFor(own, summary(result, ms, options)),
    );
  return after.code;
}

/** Returns the database that the flags name, if they name one. */
async function targetDatabase(
  client: AppClient,
  { into, database }: ImportOptions,
): Promise<AppDatabase | undefined> {
  if ((into ?? database) === undefined) return undefined;
  const app = await client.definition();
  return into === undefined
    ? databasesOf(app).find(({ name }) => name === database)
    : requireDatabase(app, into);
}

function merged(results: readonly ImportResult[]): ImportResult {
  const [first] = results;
  if (first === undefined) return NOTHING_IMPORTED;
  return {
    ...first,
    database: listed(results.map(({ database }) => database)),
    tables: total(results.map(({ tables }) => tables)),
    rows: total(results.map(({ rows }) => rows)),
    notes: [...new Set(results.flatMap(({ notes }) => notes))],
  };
}

/** Maintenance that is on already is the user's own to end. */
async function wantsMaintenance(
  client: AppClient,
  options: ImportOptions,
  context: CommandContext,
): Promise<boolean> {
  const { maintenance, json } = options;
  if (maintenance === true) {
    if (!isReplacing(options))
      throw new UserError('--maintenance needs --replace, and does not go with --dry-run');
    return (await client.status())?.maintenance === undefined;
  }
  if (maintenance === false || !isReplacing(options) || json === true || !process.stdin.isTTY) return false;
  return offerMaintenance(client, context);
}

function isReplacing({ replace, dryRun }: ImportOptions): boolean {
  return replace === true && dryRun !== true;
}

async function offerMaintenance(
  client: AppClient,
  { stderr: output, interrupted: signal }: CommandContext,
): Promise<boolean> {
  const status = await client.status().catch(() => undefined);
  if (status === undefined || status.maintenance !== undefined) return false;
  const terminal = createInterface({ input: process.stdin, output });
  const question = 'What users write during the import is lost. Turn maintenance on until it is done? [Y/n] ';
  const answer = await terminal.question(question, { signal }).catch(() => undefined);
  terminal.close();
  if (answer === undefined) throw new UserError('nothing was imported');
  return !/^no?$/i.test(answer.trim());
}

/** An import that fails has changed nothing, so the users come back. */
async function inMaintenance(
  run: () => Promise<ImportResult>,
  client: AppClient,
  target: Target,
): Promise<ImportResult> {
  try {
    await switchMaintenance(client, { isOn: true }, target);
    target.notify('maintenance is on');
    return await run();
  } catch (error) {
    // After Ctrl-C, only a second one cuts this short.
    await switchMaintenance(client, { isOn: false }, { ...target, interrupted: target.hurried }).then(
      () => target.notify('maintenance is off again'),
      () => target.notify(staysOn(target)),
    );
    throw error;
  }
}

function staysOn(target: Target): string {
  return `Maintenance is still on. To serve users again: holdfast maintenance off${targetFlags(target)}`;
}

/**
 * Restarts the instances, and ends the maintenance that this command has begun.
 * @returns the exit code, which is 1 if users are kept out against the plan
 */
async function resume(
  { next, into }: ImportResult & Pick<ImportRequest, 'into'>,
  hasClosed: boolean,
  client: AppClient,
  target: Target,
): Promise<{ notes: string[]; code: number }> {
  const services = await databaseClients(client, into);
  const closed = hasClosed ? [staysOn(target)] : [];
  // A new instance would wait for the migrations.
  if (next !== null) {
    const commands = services.map((name) => `  holdfast restart ${name}${targetFlags(target)}`);
    return {
      notes: [
        'Instances may have cached the former data. Once the migrations are applied, restart them:',
        ...commands,
        ...closed,
      ],
      code: 0,
    };
  }
  try {
    if (services.length > 0) await restartAndWait(client, services, target);
    if (hasClosed) await switchMaintenance(client, { isOn: false }, target);
    return {
      notes: [`The instances have been restarted${hasClosed ? ', and maintenance is off again' : ''}.`],
      code: 0,
    };
  } catch (error) {
    return {
      notes: [`The restart of the instances has not finished. ${messageOf(error)}`, ...closed],
      code: hasClosed ? EXIT_FAILED : 0,
    };
  }
}

function openInput(
  file: string | undefined,
  { from, initialData, database }: ImportOptions,
  context: CommandContext,
): Promise<Input> {
  if (initialData === true) {
    if ((file ?? from ?? database) !== undefined)
      throw new UserError(
        '--initial-data takes its files from holdfast.yaml, so it goes with no file, --from or --database',
      );
    return Promise.resolve({ name: 'database.initialData', [Symbol.dispose]: () => undefined });
  }
  if (file !== undefined && from === undefined) return openDump(file, context);
  if (file === undefined && from !== undefined) return openServer(from, context);
  throw new UserError(
    "name either a dump's file, or a running database with --from mysql://USER@HOST/DATABASE",
  );
}

async function openServer(from: string, context: CommandContext): Promise<Input> {
  const address = parseConnectionUrl(from);
  const name = redacted(from);
  if (address.password !== '')
    throw new UserError(
      `--from must have no password, because other users can see a command's arguments. Type it when asked, or set ${PASSWORD_VARIABLE}`,
    );
  if (context.env[PASSWORD_VARIABLE] === undefined && !process.stdin.isTTY)
    throw new UserError(`there is no terminal to ask for the source's password. Set ${PASSWORD_VARIABLE}`);
  const password =
    context.env[PASSWORD_VARIABLE] ?? String(await askHidden(`Password of ${name}: `, context));
  const server = await SourceDatabase.open(connectionUrl({ ...address, password }), context.interrupted);
  return { name, server, bytes: server.dump(), [Symbol.dispose]: () => server[Symbol.dispose]() };
}

async function openDump(file: string, { cwd }: CommandContext): Promise<Input> {
  if (file === '-') {
    if (!process.stdin.isTTY)
      return { name: 'stdin', bytes: process.stdin, [Symbol.dispose]: () => void process.stdin.destroy() };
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
  const bytes = handle.createReadStream({ highWaterMark: READ_BYTES });
  return {
    name: file,
    bytes,
    [Symbol.dispose]: () => void bytes.destroy(),
    ...(stats.isFile() && { size: stats.size }),
  };
}

function summary(
  { database, tables, rows, notes, next }: ImportResult,
  ms: number,
  options: ImportOptions,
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
    `${options.dryRun === true ? 'Would import' : 'Imported'} ${counted(tables, 'table')} with ${counted(rows, 'row')} into ${database} in ${duration(ms)}.`,
    ...notes,
    ...(next === null ? [] : [...steps[next], `  holdfast migrate run${where}`]),
  ].join('\n');
}
