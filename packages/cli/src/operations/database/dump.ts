/** Dumps an application's database with mariadb-dump, from one snapshot and without blocking writes. */
import { existsSync } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { PassThrough, type Transform, type Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import * as zlib from 'node:zlib';
import type { RowDataPacket } from 'mysql2/promise';
import { messageOf, OperationError, UserError, valueAt } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import type { Target } from '@holdfast/client';
import { partialPath, type SqlAccess } from '@holdfast/client/database';
import { tablesIn, tablesQuery } from '@holdfast/mariadb/tables';
import { connect, disconnect, takeLock, type DatabaseTarget } from '@holdfast/migrator';
import { LEASE_TABLES, requireNoInterruptedImport } from '@holdfast/migrator/import';

export interface DumpRequest extends Pick<Target, 'interrupted' | 'notify'> {
  /** Receives the number of bytes of SQL so far. */
  readonly onBytes: (bytes: number) => void;
}

/** Binary values are not written as hex, which would double a large one and exceed max_allowed_packet in an import. */
const OPTIONS = [
  '--single-transaction',
  '--routines',
  '--events',
  '--no-tablespaces',
  '--default-character-set=utf8mb4',
  '--max-allowed-packet=1G',
];

/** How long to wait for a migrator or an import, in ms. */
const LOCK_WAIT = 600_000;

/**
 * Writes the dump to a stream, which it does not end. A snapshot does not cover schema changes, so migrations wait meanwhile.
 * @throws OperationError if the dump is incomplete
 */
export async function dumpDatabase(access: SqlAccess, output: Writable, request: DumpRequest): Promise<void> {
  const { interrupted: signal, notify, onBytes } = request;
  const target = await connect(access.url, signal);
  try {
    const { connection, database } = target;
    // A client that has vanished must not keep the lock for hours.
    await connection.query('SET SESSION wait_timeout = 60');
    const waiting = (): void => notify('waiting for a migration, an import or another dump');
    await takeLock(connection, { database, waitMs: LOCK_WAIT, signal, waiting });
    await requireNoInterruptedImport(target);
    const ignored = LEASE_TABLES.map((table) => `--ignore-table=${database}.${table}`);
    const args = [...OPTIONS, ...(await optionsForTables(target, notify)), ...ignored, '--', database];
    const stdout = new PassThrough();
    const stderr = new PassThrough();
    const errors = text(stderr);
    stdout.write(await ownCollation(target));
    let bytes = 0;
    const written = pipeline(stdout, output, { end: false });
    stdout.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      onBytes(bytes);
    });
    const dumped = access.run('mariadb-dump', args, { stdout, stderr }).finally(() => {
      stdout.end();
      stderr.end();
    });
    const [code] = await Promise.all([dumped, written]);
    const said = (await errors).trim();
    if (code !== 0) throw new Error(said === '' ? 'the connection was lost' : said);
    if (said !== '') notify(said);
  } catch (error) {
    if (error instanceof UserError) throw error;
    // A broken stdout counts as an interruption too, but its own error says more.
    const isInterrupted = signal.aborted && valueAt(error, 'syscall') !== 'write';
    throw new OperationError(
      `the dump did not finish: ${isInterrupted ? 'it was interrupted' : messageOf(error)}`,
    );
  } finally {
    await disconnect(target);
  }
}

/** Returns the options that depend on the tables, and warns of what a dump cannot do for them. */
async function optionsForTables(
  { connection, database }: DatabaseTarget,
  notify: Target['notify'],
): Promise<string[]> {
  const [tables] = await connection.query<RowDataPacket[]>(tablesQuery(database));
  const unsafe = tablesIn(tables).flatMap(({ name, engine }) => (engine === 'InnoDB' ? [] : [name]));
  if (unsafe.length > 0)
    notify(
      `warning: the snapshot covers only InnoDB, so the dump may have later writes to ${listed(unsafe)}`,
    );
  const [precise] = await connection.query<RowDataPacket[]>(
    `SELECT TABLE_NAME AS name FROM information_schema.COLUMNS
     WHERE TABLE_SCHEMA = ? AND GENERATION_EXPRESSION = 'ROW START' AND DATA_TYPE = 'bigint'`,
    [database],
  );
  if (precise.length === 0) return ['--loose-dump-history'];
  const names = listed(precise.map((row) => String(row['name'])));
  notify(
    `warning: the history of system-versioned tables is left out, because it has transaction ids in ${names}`,
  );
  return [];
}

/** mariadb-dump writes a database's default collation only together with its name, which would tie the dump to that name. */
async function ownCollation({ connection }: DatabaseTarget): Promise<string> {
  const [[own]] = await connection.query<RowDataPacket[]>(
    'SELECT @@collation_database AS name FROM DUAL WHERE @@collation_database <> @@GLOBAL.collation_server',
  );
  return own === undefined ? '' : `ALTER DATABASE COLLATE ${String(own['name'])};\n`;
}

/**
 * Writes the dump to a new file that only its owner can read, compressed if the name ends in `.gz` or `.zst`. The file gets
 * its name once it is complete and on disk.
 * @throws UserError if the file exists or cannot be created
 */
export async function dumpToFile(access: SqlAccess, path: string, request: DumpRequest): Promise<void> {
  if (existsSync(path))
    throw new UserError(`${path} exists, and a dump never overwrites a file. Choose another name`);
  const input = compressorFor(path);
  const partial = partialPath(path);
  const file = await open(partial, 'wx', 0o600).catch((error: unknown) => {
    throw new UserError(`cannot create ${path}: ${messageOf(error)}`);
  });
  try {
    const written = pipeline(input, file.createWriteStream({ flush: true })).catch((cause: unknown) => {
      throw new OperationError(`cannot write ${path}`, { cause });
    });
    await Promise.all([written, dumpDatabase(access, input, request).then(() => input.end())]);
    await rename(partial, path);
  } finally {
    input.destroy();
    await rm(partial, { force: true });
  }
}

function compressorFor(path: string): Transform {
  if (path.endsWith('.gz')) return zlib.createGzip();
  if (!path.endsWith('.zst')) return new PassThrough();
  return zlib.createZstdCompress({ params: { [zlib.constants.ZSTD_c_checksumFlag]: 1 } });
}
