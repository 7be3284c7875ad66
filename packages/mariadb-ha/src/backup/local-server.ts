/** A `BackupServer` that has the server's files and its socket. */
import { cp, mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { errorCode, OperationError } from '@holdfast/base';
import { isAnyDatabaseLocked, ServerSession } from '@holdfast/mariadb';
import type { Account } from '@holdfast/mariadb/accounts';
import type { DatabaseSettings } from '@holdfast/mariadb/options';
import { hexText } from '@holdfast/mariadb/sql';
import { sequenceOf } from '../replication/gtid.ts';
import { serverPaths } from '../server/server-config.ts';
import type {
  BackupServer,
  BaseRequest,
  BridgeRequest,
  EventsRequest,
  FollowRequest,
  FollowResult,
  OnProgress,
  ServerDescription,
} from './backup-server.ts';
import { writeBaseBackup } from './base-backup.ts';
import { fileNumber, firstLogOfRun, readChunks } from './binlog-files.ts';
import {
  firstPosition,
  lastPosition,
  locate,
  scan,
  type LogBatch,
  type LogOffset,
  type LogPosition,
  type LogRead,
  type ScanLimit,
} from './binlog-scan.ts';
import {
  exclusionArguments,
  readOmittedTables,
  type OmittedFiles,
  type OmittedTable,
} from './omitted-tables.ts';
import { SHAPING_QUERY } from './replay-settings.ts';
import {
  commitRestore,
  pendingRestore,
  replacedData,
  replacedRestores,
  stagedData,
} from './restored-data.ts';
import { LocalSite } from '../site/local-site.ts';
import { BEAT } from '../replication/heartbeat-table.ts';
import { startTool, type ToolEnvironment } from '../programs/tools.ts';

/** What a server's place in the topology means for backups. */
export interface BackupRole {
  /** Returns the last sequence number that survives any failover, or undefined unless this is the primary. */
  safeSequence(): Promise<number | undefined>;
  /** It may be a clone, whose log is empty although the database has a history. */
  readonly isMember: boolean;
  /** Keeps a base backup from blocking the database. */
  guardBase<Result>(work: () => Promise<Result>, signal: AbortSignal): Promise<Result>;
}

export const SINGLE_SERVER: BackupRole = {
  safeSequence: () => Promise.resolve(Infinity),
  isMember: false,
  guardBase: (work) => work(),
};

export interface LocalServerDependencies {
  readonly id: string;
  /** The server's own folder. */
  readonly folder: string;
  readonly socketPath: string;
  readonly searchPath: string;
  /** Returns the administrator account that the server currently has. */
  readonly admin: () => Promise<Account>;
  readonly role: BackupRole;
  /** The data record, beside which the hold of the scheduled events is. */
  readonly recordFile?: string | undefined;
}

const QUERY_TIMEOUT_MS = 5_000;
/** Reading the definitions of thousands of tables takes longer, in ms. */
const CATALOG_TIMEOUT_MS = 25_000;
/** A table without a key is checksummed in one query, in ms. */
const DIGEST_TIMEOUT_MS = 6 * 3_600_000;
/** While only rows are written, the settings are read again after this many ms. */
const SETTINGS_LIFE_MS = 5_000;
const STREAM_BUFFER_BYTES = 1024 ** 2;

/** The settings of one run of the server, which began with the log file number `since`. */
interface RunSettings {
  readonly run: string;
  readonly since: number;
  readonly settings: DatabaseSettings;
  readonly readAt: number;
}

export class LocalServer implements BackupServer {
  readonly id: string;
  readonly site: LocalSite;
  readonly #deps: LocalServerDependencies;
  readonly #data: string;
  #session: Promise<ServerSession> | undefined;
  #base: { readonly id: string; readonly result: ReturnType<BackupServer['baseResult']> } | undefined;
  #known: RunSettings | undefined;

  constructor(deps: LocalServerDependencies) {
    this.id = deps.id;
    this.#deps = deps;
    this.site = new LocalSite(deps);
    this.#data = serverPaths(deps.folder).data;
  }

  async follow(
    { after, cursor }: FollowRequest,
    signal?: AbortSignal,
    progress?: OnProgress,
  ): Promise<FollowResult> {
    const sequence = await this.#deps.role.safeSequence();
    if (sequence === undefined) return { kind: 'not-primary' };
    const run = await this.#run();
    const limit = { sequence, committed: await this.#committed(), onChunk: onChunkOf(signal, progress) };
    const read = after && (await this.#read(after, cursor?.run === run ? cursor : undefined, limit));
    const result: FollowResult = read
      ? { kind: 'read', run, ...read, batches: await this.#withSettings(read.batches, run) }
      : await this.#ends(limit);
    // A server that has restarted meanwhile may have truncated its log, or have other data.
    return run === (await this.#run()) ? result : { kind: 'not-primary' };
  }

  /** Returns undefined if the log does not continue `after`. */
  async #read(
    after: LogPosition,
    cursor: LogOffset | undefined,
    limit: ScanLimit,
  ): Promise<LogRead | undefined> {
    const { file, offset } = limit.committed ?? {};
    // Nothing has committed since the last request, so there is no need to open the log.
    if (cursor !== undefined && cursor.file === file && cursor.offset === offset)
      return { batches: [], cursor, isAtEnd: true, clock: Date.now() };
    const from = cursor ?? (await locate(this.#data, after, limit));
    return from && scan(this.#data, after, from, limit);
  }

  /** What an earlier run has written may have had other settings, which the archive then has from before. */
  async #withSettings(batches: readonly LogBatch[], run: string): Promise<readonly LogBatch[]> {
    if (batches.every(({ isIdle }) => isIdle)) return batches;
    let known = this.#known?.run === run ? this.#known : undefined;
    const hasQuery = batches.some(({ queries }) => queries !== 0);
    if (known === undefined || hasQuery || performance.now() - known.readAt > SETTINGS_LIFE_MS) {
      const since = known?.since ?? (await firstLogOfRun(this.#data));
      known = this.#known = { run, since, settings: await this.#settings(), readAt: performance.now() };
    }
    const { since, settings } = known;
    return batches.map((batch) => (fileNumber(batch.file ?? '') < since ? batch : { ...batch, settings }));
  }

  async #settings(): Promise<DatabaseSettings> {
    const rows = await this.#query((session) => session.rows(SHAPING_QUERY));
    return Object.fromEntries(rows.map(({ name, value }) => [String(name), String(value)]));
  }

  async #ends(limit: ScanLimit): Promise<FollowResult> {
    if (limit.committed?.file === '') return { kind: 'broken' };
    if (
      this.#deps.role.isMember &&
      (await firstPosition(this.#data, { sequence: Infinity, onChunk: limit.onChunk })) === undefined
    ) {
      // Only a transaction that both have can link this log to another member's.
      await this.#query((session) => session.run(BEAT));
      return { kind: 'not-primary' };
    }
    return {
      kind: 'broken',
      first: await firstPosition(this.#data, limit),
      last: await lastPosition(this.#data, limit),
    };
  }

  async #run(): Promise<string> {
    const { ino, mtimeMs } = await stat(join(this.#data, 'mariadbd.pid'));
    return `${ino} ${mtimeMs}`;
  }

  /** A transaction is in the log before it is acknowledged, and commits only afterwards. */
  async #committed(): Promise<ScanLimit['committed']> {
    const rows = await this.#query((session) => session.rows("SHOW STATUS LIKE 'Binlog_snapshot_%'"));
    const [file, offset] = rows.map((row) => row['Value']);
    return { file: basename(String(file ?? '')), offset: Number(offset) };
  }

  async #query<Result>(work: (session: ServerSession) => Promise<Result>): Promise<Result> {
    const { socketPath, admin } = this.#deps;
    this.#session ??= admin().then((account) => ServerSession.open(socketPath, account, QUERY_TIMEOUT_MS));
    return this.#session.then(work).catch((error: unknown) => {
      this.close();
      throw error;
    });
  }

  async bridge(
    { after, until, beforeRestore }: BridgeRequest,
    signal?: AbortSignal,
    progress?: OnProgress,
  ): Promise<LogRead | null> {
    const data = this.#dataOf(beforeRestore);
    const onChunk = onChunkOf(signal, progress);
    const isProven =
      until === undefined
        ? beforeRestore !== undefined
        : (await locate(data, until, { onChunk })) !== undefined;
    const from = isProven ? await locate(data, after, { onChunk }) : undefined;
    const sequence = until === undefined ? Infinity : sequenceOf(until.gtid);
    return (from && (await scan(data, after, from, { sequence, onChunk }))) ?? null;
  }

  #dataOf(beforeRestore: number | undefined): string {
    return beforeRestore === undefined ? this.#data : replacedData(this.#deps.folder, beforeRestore);
  }

  readEvents({ file, offset, size, beforeRestore }: EventsRequest): Promise<Readable> {
    if (!/^binlog\.\d+$/.test(file)) return Promise.reject(new OperationError('that is not a binary log'));
    const chunks = readChunks(join(this.#dataOf(beforeRestore), file), offset, offset + size);
    return Promise.resolve(Readable.from(chunks, { objectMode: false }));
  }

  async base({ id, database }: BaseRequest, signal: AbortSignal): Promise<Readable> {
    const { socketPath, admin, role } = this.#deps;
    const omitted = await this.#omitted(database);
    const settings = await this.#settings();
    const exclusions = exclusionArguments(omitted);
    const source = { place: this.#tools, socketPath, admin: await admin(), exclusions };
    const output = new PassThrough({ highWaterMark: STREAM_BUFFER_BYTES });
    const gone = new AbortController();
    output.once('close', () => gone.abort());
    const either = AbortSignal.any([signal, gone.signal]);
    const result = role
      .guardBase(() => writeBaseBackup(source, output, either), either)
      .then((written) => ({ ...written, settings, omitted: omitted.map(withoutFiles) }));
    this.#base = { id, result };
    // `baseResult` reports a failure, which a stream over HTTP could not.
    void result.catch(() => undefined).then(() => output.end());
    return output;
  }

  baseResult({ id }: { readonly id: string }): ReturnType<BackupServer['baseResult']> {
    return this.#base?.id === id
      ? this.#base.result
      : Promise.reject(new OperationError('its agent has restarted'));
  }

  async omitted({ database }: { readonly database: string }): Promise<OmittedTable[]> {
    return (await this.#omitted(database)).map(withoutFiles);
  }

  /** It has a session of its own, so that it never delays the binary log. */
  async #omitted(database: string): Promise<OmittedFiles[]> {
    const { socketPath, admin } = this.#deps;
    const session = await ServerSession.open(socketPath, await admin(), CATALOG_TIMEOUT_MS);
    return readOmittedTables(session, this.#data, database).finally(() => session.close());
  }

  async isMigrating({ lock, database }: Parameters<BackupServer['isMigrating']>[0]): Promise<boolean> {
    const running = `SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO RLIKE '^[[:space:]]*(ALTER|CREATE|DROP|RENAME)[[:space:]]'`;
    const expression = `IS_USED_LOCK(${hexText(lock)}) IS NOT NULL OR EXISTS (${running})`;
    return this.#query(
      async (session) =>
        (await session.text(expression)) === '1' ||
        (database !== undefined && (await isAnyDatabaseLocked(session, database))),
    );
  }

  async digest({ database }: { readonly database: string }, signal: AbortSignal): Promise<Readable> {
    const { socketPath, admin } = this.#deps;
    const { digestLive } = await import('./live-digest.ts');
    const omitted = await this.omitted({ database });
    const open = async (): Promise<ServerSession> =>
      ServerSession.open(socketPath, await admin(), DIGEST_TIMEOUT_MS);
    const text = async function* (): AsyncGenerator<string, void> {
      for await (const line of digestLive({ database, omitted, open }, signal))
        yield `${JSON.stringify(line)}\n`;
    };
    return Readable.from(text(), { objectMode: false });
  }

  get #tools(): ToolEnvironment {
    return { searchPath: this.#deps.searchPath, scratch: join(this.#deps.folder, 'temporary') };
  }

  async stage(data: Readable | { readonly folder: string }, signal: AbortSignal): Promise<void> {
    const staged = stagedData(this.#deps.folder);
    await rm(staged, { recursive: true, force: true });
    try {
      if (data instanceof Readable) await this.#unpack(data, staged, signal);
      else await move(data.folder, staged);
      await startTool(['sync', '--file-system', staged], this.#tools, signal).done;
    } catch (error) {
      await rm(staged, { recursive: true, force: true });
      throw error;
    }
  }

  async #unpack(tar: Readable, folder: string, signal: AbortSignal): Promise<void> {
    await mkdir(folder, { mode: 0o700 });
    // Without --ignore-zeros, tar exits at the archive's end marker, which may be before the stream has ended.
    const command = ['tar', '-x', '--ignore-zeros', '--no-overwrite-dir', '-C', folder] as const;
    const { child, done } = startTool(command, this.#tools, signal);
    if (child.stdin === null) throw new OperationError('tar has no input');
    await Promise.all([pipeline(tar, child.stdin), done]);
  }

  async commit({ restore }: { readonly restore: number }): Promise<void> {
    if ((await this.#deps.role.safeSequence()) === undefined)
      throw new OperationError('it is no longer the primary');
    await commitRestore(this.#deps.folder, restore);
    // Its supervisor would stop a single server too, but up to a second later.
    if (!this.#deps.role.isMember)
      await this.#query((session) => session.run('SHUTDOWN')).catch(() => undefined);
  }

  discard({ restore }: { readonly restore: number }, _?: AbortSignal, progress?: OnProgress): Promise<void> {
    let files = 0;
    return removeTree(replacedData(this.#deps.folder, Math.trunc(restore)), () => {
      files += 1;
      progress?.(files);
    });
  }

  async describe(): Promise<ServerDescription> {
    const { folder, role } = this.#deps;
    const pending = await pendingRestore(folder);
    const swapped = await replacedRestores(folder);
    const position =
      (await role.safeSequence()) === undefined
        ? undefined
        : await this.#query((session) => session.text('@@gtid_binlog_pos')).catch(() => undefined);
    return {
      sequence: position === undefined ? undefined : sequenceOf(position),
      restore: pending ?? Math.max(0, ...swapped),
      replaced: swapped.map((restore) => ({ restore, folder: replacedData(folder, restore) })),
    };
  }

  close(): void {
    void this.#session?.then((session) => session.close()).catch(() => undefined);
    this.#session = undefined;
  }
}

function withoutFiles({ table, database, cause }: OmittedFiles): OmittedTable {
  return { table, cause, ...(database !== undefined && { database }) };
}

export async function move(from: string, to: string): Promise<void> {
  await rename(from, to).catch((error: unknown) => {
    if (errorCode(error) !== 'EXDEV') throw error;
    return cp(from, to, { recursive: true });
  });
}

async function removeTree(folder: string, onRemoved: () => void): Promise<void> {
  // The last `rm` reports what cannot be read.
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
  for (const entry of entries)
    if (entry.isDirectory()) await removeTree(join(folder, entry.name), onRemoved);
    else await rm(join(folder, entry.name), { force: true }).then(onRemoved);
  await rm(folder, { recursive: true, force: true });
}

/** A scan whose client is gone would only slow down the next one. */
function onChunkOf(
  signal: AbortSignal | undefined,
  progress: OnProgress | undefined,
): (bytes: number) => void {
  let read = 0;
  return (bytes) => {
    signal?.throwIfAborted();
    read += bytes;
    progress?.(read);
  };
}
