/**
 * The shadow is a throwaway mariadbd beside the migrator, on which migrations get a dry run before they run on the live
 * server. It has its own folder with mode 0700, listens only on a Unix socket in that folder, writes nothing durably,
 * loads only the live server's plugins, and can read no file outside its folder. It dies with this process, whatever
 * the cause, and the next shadow removes any folder that is left behind.
 */
import type { ChildProcess } from 'node:child_process';
import { access, mkdir, mkdtemp, readdir, readFile, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createConnection, type Connection } from 'mysql2/promise';
import { errorCode, OperationError, orUndefined, sleep, sleepOrThrow } from '@holdfast/base';
import { readRange } from '@holdfast/base/files';
import { childrenLimit } from '@holdfast/base/liveness';
import { identify, requireProgram } from '@holdfast/base/processes';
import { isAccepted } from '@holdfast/mariadb';
import { offsetChanges, pathForVersion, timeZoneTables } from '@holdfast/mariadb/installation';
import { keepAlive } from '../connection/keep-alive.ts';
import { textLiteral } from '../lint/replay/execute-text.ts';
import type { LiveSettings } from './live-settings.ts';
import { timeZonesIn } from './named-time-zones.ts';
import { argumentsOf, bootstrap, socketOf, spawnBound, type ShadowCommand } from './shadow-command.ts';

/** Where Debian's and MariaDB's packages keep the SQL for the system tables, relative to the program. */
const shareFolders = ['../share/mysql', '../share/mariadb', '../share'];
/** The file's name from 11.0 on, and before that. */
const systemTableFiles = ['mariadb_system_tables.sql', 'mysql_system_tables.sql'];

/** The account has no password, because only this OS user can reach the socket. */
const allPrivileges =
  '{"access":18446744073709551615,"plugin":"mysql_native_password","authentication_string":""}';

const prefix = 'holdfast-shadow-';

export interface ShadowOptions {
  /** The parent of its folder. The file system needs 200 MB of free space. */
  readonly temporary: string;
  /** The directories to search for programs, in the format of PATH. */
  readonly searchPath: string;
  /** The live server's settings that affect the resulting schema. */
  readonly live: LiveSettings;
  /** The time zones that statements name, besides the server's own. They are loaded only if the live server has any. */
  readonly timeZones?: readonly string[];
  readonly signal: AbortSignal;
}

export interface ShadowServer extends AsyncDisposable {
  /** Connects to the shadow's database as the migrator's user, which has all privileges there. */
  connect(options?: { multipleStatements: boolean }): Promise<Connection>;
  /**
   * Returns how the server exited, such as SIGKILL, with its logged errors, or undefined while it runs. Call it after a
   * lost connection.
   */
  ending(): Promise<string | undefined>;
  /**
   * Call it after a statement has failed.
   * @throws OperationError if the disk is full, which may be the cause
   */
  requireRoom(): Promise<void>;
  /** Kills the server, so that running queries reject. */
  kill(): void;
}

/** The timeout for creating the system tables and starting, in ms. It usually takes a second. */
const startTimeoutMs = 60_000;
const pollMs = 15;
/** How long the process may outlive its sockets, in ms. */
const endingMs = 2_000;

/** With less free space than this, the server cannot even extend its files. */
const leastBytes = 16 * 2 ** 20;

function noRoomIn(folder: string): string {
  return `there is no room in ${folder} for the shadow server, a throwaway mariadbd on which migrations are tried: free 200 MB there, or name another folder in TMPDIR`;
}

/**
 * Starts a shadow, which the caller must dispose of.
 * @throws UserError if mariadbd is not installed, and OperationError if it does not start
 */
export async function startShadow(options: ShadowOptions): Promise<ShadowServer> {
  const { temporary, searchPath, live, timeZones = [] } = options;
  const program = requireProgram('mariadbd', pathForVersion(searchPath, live.version));
  using stuck = childrenLimit(startTimeoutMs);
  const signal = AbortSignal.any([options.signal, stuck.signal]);
  await mkdir(temporary, { recursive: true });
  await sweepFolders(temporary);
  const folder = await mkdtemp(join(temporary, folderPrefix()));
  try {
    const data = join(folder, 'data');
    await mkdir(data, { mode: 0o700 });
    await mkdir(join(folder, 'files'), { mode: 0o700 });
    const args = argumentsOf(folder, live);
    const command = { program, args, timeZone: live.timeZone ?? 'UTC' };
    const input = await systemTables(program, live, timeZones);
    await bootstrap({ ...command, args: [...args, '--bootstrap'] }, { input, signal });
    const server = new ShadowProcess(folder, live);
    await server.start(command, signal);
    return server;
  } catch (error) {
    const log = await lastLines(join(folder, 'error.log'));
    const { bavail, bsize } = await statfs(folder);
    await rm(folder, { recursive: true, force: true });
    options.signal.throwIfAborted();
    if (error instanceof OperationError && error !== stuck.signal.reason) throw error;
    if (bavail * bsize < leastBytes) throw new OperationError(noRoomIn(temporary), { cause: error });
    throw new OperationError(`the shadow server did not start${log}`, { cause: error });
  }
}

class ShadowProcess implements ShadowServer {
  readonly #folder: string;
  readonly #live: LiveSettings;
  readonly #connections: Connection[] = [];
  #child: ChildProcess | undefined;

  constructor(folder: string, live: LiveSettings) {
    this.#folder = folder;
    this.#live = live;
  }

  async start(command: ShadowCommand, signal: AbortSignal): Promise<void> {
    const child = spawnBound(command);
    this.#child = child;
    let failure: unknown;
    child.once('error', (error) => {
      failure = error;
    });
    child.stdin?.end();
    try {
      for (;;) {
        signal.throwIfAborted();
        if (failure !== undefined || child.exitCode !== null)
          throw new Error(`mariadbd exited with ${child.exitCode ?? String(failure)}`);
        if (await this.#makeDatabase()) return;
        await sleepOrThrow(pollMs, signal);
      }
    } catch (error) {
      await this.#end();
      throw error;
    }
  }

  /** Returns false while the server is not listening yet. */
  async #makeDatabase(): Promise<boolean> {
    try {
      const connection = await this.#open({});
      await copyLiveSettings(connection, this.#live);
      await connection.query(this.#live.createDatabase);
      connection.destroy();
      return true;
    } catch (error) {
      const code = errorCode(error);
      if (code === 'ENOENT' || code === 'ECONNREFUSED') return false;
      throw error;
    }
  }

  async connect(options = { multipleStatements: false }): Promise<Connection> {
    const connection = await this.#open({ ...options, database: this.#live.database });
    this.#connections.push(connection);
    return connection;
  }

  async requireRoom(): Promise<void> {
    const { bavail, bsize } = await statfs(this.#folder);
    if (bavail * bsize < leastBytes) throw new OperationError(noRoomIn(dirname(this.#folder)));
  }

  kill(): void {
    this.#child?.kill('SIGKILL');
  }

  async ending(): Promise<string | undefined> {
    const child = this.#child;
    if (!child) return undefined;
    // Its sockets close before its exit is reported.
    for (let waited = 0; isRunning(child) && waited < endingMs; waited += pollMs) await sleep(pollMs);
    if (isRunning(child)) return undefined;
    return (
      child.signalCode ?? `exit code ${child.exitCode}${await lastLines(join(this.#folder, 'error.log'))}`
    );
  }

  async #open(options: { database?: string; multipleStatements?: boolean }): Promise<Connection> {
    const { user } = this.#live;
    const connection = await createConnection({
      socketPath: socketOf(this.#folder),
      user,
      charset: 'utf8mb4',
      trace: false,
      ...options,
    });
    // A lost connection also fails the running or the next query, which handles it.
    connection.on('error', () => undefined);
    keepAlive(connection);
    return connection;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const connection of this.#connections) connection.destroy();
    await this.#end();
    await rm(this.#folder, { recursive: true, force: true });
  }

  async #end(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (!child || child.pid === undefined || !isRunning(child)) return;
    const ended = new Promise((resolve) => {
      child.once('exit', resolve);
    });
    child.kill('SIGKILL');
    await ended;
  }
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

const mostLogBytes = 2_000;

async function lastLines(path: string): Promise<string> {
  try {
    const end = await readRange(path, Math.max(0, (await stat(path)).size - mostLogBytes), mostLogBytes);
    const errors = end.toString().match(/.*\[ERROR\].*/g);
    return errors === null ? '' : `: ${errors.join('; ')}`;
  } catch {
    // Without a log, the error's cause is all there is to report.
    return '';
  }
}

/** Copies the live server's plugins and variables. Errors are ignored, since the statements that need them will fail. */
async function copyLiveSettings(
  connection: Connection,
  { libraries = [], differences = {} }: LiveSettings,
): Promise<void> {
  for (const library of libraries) await attempt(connection, 'INSTALL SONAME ?', library);
  for (const [name, value] of Object.entries(differences))
    await attempt(connection, `SET GLOBAL ${name} = ?`, value);
}

async function attempt(connection: Connection, sql: string, value: string | number): Promise<void> {
  await isAccepted(connection.query(sql, [value]));
}

/** Returns the name prefix of this process's folders. */
function folderPrefix(): string {
  return `${prefix}${process.pid}-${identify(process.pid)?.startTicks ?? 0}-`;
}

/**
 * Removes the folders of killed shadows. A folder's name contains the pid and start time of its process, which together
 * identify that process uniquely. Other users' folders are skipped if they cannot be removed.
 */
async function sweepFolders(parent: string): Promise<void> {
  for (const name of await readdir(parent)) {
    const [, pid, start] = /^holdfast-shadow-(\d+)-(\d+)-/.exec(name) ?? [];
    if (pid === undefined || isInUse(Number(pid), Number(start))) continue;
    try {
      await rm(join(parent, name), { recursive: true, force: true });
    } catch (error) {
      const code = errorCode(error);
      if (code !== 'EACCES' && code !== 'EPERM') throw error;
    }
  }
}

/** Without /proc there is no start time, so a folder stays while any process has its pid. */
function isInUse(pid: number, startTicks: number): boolean {
  if (process.platform === 'linux') return identify(pid)?.startTicks === startTicks;
  return orUndefined(() => process.kill(pid, 0)) === true;
}

/**
 * Generates a shadow's bootstrap SQL: the system tables, the migrator's accounts and time zones.
 * Returns the SQL with one statement per line, as the server's bootstrap mode expects.
 */
async function systemTables(
  program: string,
  { user, host, namesTimeZones, differences = {} }: LiveSettings,
  named: readonly string[],
): Promise<string> {
  const accounts = ['localhost', host].map(
    (host) =>
      `REPLACE INTO global_priv VALUES (${textLiteral(host)}, ${textLiteral(user)}, ${textLiteral(allPrivileges)});`,
  );
  const tables = await readFile(await systemTableFile(program), 'utf8');
  const known = namesTimeZones ? timeZonesIn([], [differences['time_zone'], ...named]) : [];
  const zones = timeZoneTables(known.map((name) => ({ names: [name], changes: offsetChanges(name) })));
  return ['CREATE DATABASE IF NOT EXISTS mysql;', 'USE mysql;', tables, ...accounts, ...zones, ''].join('\n');
}

async function systemTableFile(program: string): Promise<string> {
  const folders = shareFolders.map((share) => join(dirname(program), share));
  for (const file of folders.flatMap((folder) => systemTableFiles.map((name) => join(folder, name)))) {
    const found = await access(file).then(
      () => true,
      // The file may be in one of the other folders.
      () => false,
    );
    if (found) return file;
  }
  throw new OperationError(`the file ${systemTableFiles.join(' or ')} is not beside ${program}`);
}
