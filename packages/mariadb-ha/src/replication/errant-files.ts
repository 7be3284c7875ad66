/**
 * Saves a server's errant transactions as text before it is re-cloned. The operator decides what to do with them, and
 * they are reported until the file is removed.
 */
import { createWriteStream } from 'node:fs';
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { messageOf, OperationError, type Log } from '@holdfast/base';
import { unlessTorn } from '../recovery/torn-log.ts';
import { serverPaths } from '../server/server-config.ts';
import { errantTail, transactionsIn, type GtidComparison } from './errant-transactions.ts';
import { startTool, type ToolEnvironment } from '../programs/tools.ts';

/** The interval between scans of the folder, in ms. */
const SCAN_INTERVAL = 1_000;
/** A binary log with errant transactions may be out of GTID order. */
const READER = ['mariadb-binlog', '--no-defaults', '--skip-gtid-strict-mode', '--base64-output=decode-rows'];

export interface ErrantFilesDependencies extends ToolEnvironment {
  /** The server's own folder. */
  readonly folder: string;
  readonly serverId: number;
  readonly log: Log;
  /** A monotonic clock, in ms. */
  readonly clock: () => number;
  readonly signal: AbortSignal;
}

interface Found {
  /** The binary log files, starting with the one that has the first errant transaction. */
  readonly logs: readonly string[];
  readonly gtid: string;
  readonly offset: number;
  readonly count: number;
}

export class ErrantFiles {
  readonly #deps: ErrantFilesDependencies;
  readonly #folder: string;
  #names: readonly string[] = [];
  #scannedAt = -Infinity;

  constructor(deps: ErrantFilesDependencies) {
    this.#deps = deps;
    this.#folder = join(deps.folder, 'unshared');
  }

  /** This uses the result of the last scan, so that the caller does not wait for a busy disk. */
  get problem(): string | undefined {
    if (this.#deps.clock() - this.#scannedAt > SCAN_INTERVAL) void this.#scan();
    if (this.#names.length === 0) return undefined;
    const files = this.#names.map((name) => join(this.#folder, name)).join(', ');
    return `it had errant transactions, which are not in the database: see ${files}. Reapply those that you need, then remove the file`;
  }

  /**
   * Saves the errant transactions. The server must not be running. A failure is logged and does not block the clone,
   * because the old data directory is kept too.
   * @param logged returns the donor's GTID state
   */
  async save(other: string, logged: () => Promise<string>): Promise<void> {
    const { serverId, log, signal } = this.#deps;
    try {
      const logs = await this.#logs();
      const found =
        logs.length === 0 ? undefined : await this.#find(logs, { serverId, logged: await logged() });
      if (found === undefined) return;
      log(
        `errant transactions that ${other} does not have (${found.count}) are saved in ${await this.#write(found, other)}`,
        'warn',
      );
      await this.#scan();
    } catch (error) {
      signal.throwIfAborted();
      log(
        `its errant transactions can't be saved, and remain in data.replaced: ${messageOf(error)}`,
        'error',
      );
    }
  }

  async #scan(): Promise<void> {
    this.#scannedAt = this.#deps.clock();
    const names = await readdir(this.#folder).catch(() => []);
    this.#names = names.filter((name) => name.endsWith('.sql')).toSorted();
  }

  async #logs(): Promise<string[]> {
    const { data } = serverPaths(this.#deps.folder);
    const names = (await readdir(data).catch(() => [])).filter((name) => /^binlog\.\d+$/.test(name));
    return names.toSorted().map((name) => join(data, name));
  }

  /** Searches backwards from the last file. Returns undefined if the only errant transactions are heartbeats. */
  async #find(logs: readonly string[], comparison: GtidComparison): Promise<Found | undefined> {
    let found: Found | undefined;
    for (const [index, file] of [...logs.entries()].toReversed()) {
      const { first, count, isWhole } = await this.#read([file], (input) =>
        errantTail(transactionsIn(createInterface({ input })), comparison),
      );
      if (first !== undefined)
        found = { ...first, logs: logs.slice(index), count: count + (found?.count ?? 0) };
      if (!isWhole) break;
    }
    return found?.count === 0 ? undefined : found;
  }

  async #write({ logs, gtid, offset, count }: Found, other: string): Promise<string> {
    await mkdir(this.#folder, { recursive: true, mode: 0o700 });
    const file = join(this.#folder, `from-${gtid}.sql`);
    const unfinished = `${file}.unfinished`;
    const head =
      `-- Transactions that this server had and ${other} had not: ${count}, from ${gtid} on.\n` +
      '-- This is for reading. Changed rows are the lines with ###, in which @1 is the first column.\n';
    try {
      await writeFile(unfinished, head, { mode: 0o600 });
      // The reader stops at a torn end, so each file gets its own.
      for (const [index, log] of logs.entries())
        await this.#read(['--verbose', ...(index === 0 ? [`--start-position=${offset}`] : []), log], (text) =>
          pipeline(text, createWriteStream(unfinished, { flags: 'a', flush: true })),
        );
      await rename(unfinished, file);
      return file;
    } finally {
      await rm(unfinished, { force: true });
    }
  }

  async #read<T>(args: readonly string[], take: (text: Readable) => Promise<T>): Promise<T> {
    const { child, done } = startTool([...READER, ...args], this.#deps, this.#deps.signal);
    try {
      if (child.stdout === null) throw new OperationError('mariadb-binlog has no output');
      return (await Promise.all([take(child.stdout), done.catch(unlessTorn)]))[0];
    } finally {
      child.kill();
    }
  }
}
