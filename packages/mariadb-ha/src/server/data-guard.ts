/**
 * Prevents a single server from using data that is not its database's latest, and keeps the stamp and the record up to
 * date. The stamp is always written first, so a crash never leaves the record ahead of the correct data.
 */
import { randomUUID } from 'node:crypto';
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { errorCode, OperationError } from '@holdfast/base';
import { readIfThere } from '@holdfast/base/files';
import { storedData, writeStamp, type DataStamp } from './data-stamp.ts';
import { pendingRestore } from '../backup/restored-data.ts';
import { binlogToPurgeTo } from '../storage/disk-watch.ts';
import { historyFile } from '../cluster/agent-server.ts';
import { serverPaths } from './server-config.ts';
import { mismatchProblem, nextStamp, singleMismatch } from './data-record.ts';
import type { ServerState } from './server-state.ts';
import { isRunning, type ServerProcess } from './server-process.ts';

/** The interval at which `poll` must be called. */
export const GUARD_INTERVAL_MS = 1_000;

export interface RecordStore {
  read(): Promise<DataStamp | undefined>;
  write(record: DataStamp): Promise<void>;
}

export interface DataGuardDependencies {
  /** The server's own folder. */
  readonly folder: string;
  readonly records: RecordStore;
  readonly process: Pick<ServerProcess, 'run' | 'signal'>;
  /** Runs a statement as the administrator. */
  readonly query: (sql: string) => Promise<unknown>;
}

interface StampAndRecord {
  readonly record: DataStamp | undefined;
  readonly stamp: DataStamp | undefined;
}

/** What is known about one run of the server. */
interface Run {
  lsn?: string | undefined;
  /** The inode of the system tablespace that it has open. */
  inode?: bigint | undefined;
  isFenced?: true;
  /** The guard has told it to exit. */
  isEnding?: true;
}

/** The content of a Galera member's history file. */
const GALERA_HISTORY = 'galera';
const LSN = "SHOW GLOBAL STATUS LIKE 'Innodb_lsn_current'";

export class DataGuard {
  readonly #deps: DataGuardDependencies;
  #run: Run = {};
  readonly #inTurn = pLimit(1);
  /** Why the server must not use the data, as of the last check. */
  mismatch: string | undefined;
  /** The last record that this guard wrote. */
  record: DataStamp | undefined;

  constructor(deps: DataGuardDependencies) {
    this.#deps = deps;
  }

  /** Returns the state of server `id`, given what its supervisor observes. */
  stateOf(id: string, observe: () => ServerState): ServerState {
    if (this.mismatch !== undefined)
      return { state: 'failed', startsIn: GUARD_INTERVAL_MS, problem: mismatchProblem(id, this.mismatch) };
    const observed = observe();
    // The supervisor still has its last probe's result until it notices the exit.
    return observed.state === 'ready' && this.#run.isEnding === true ? { state: 'starting' } : observed;
  }

  /** Returns whether the server may be started. It changes no file. */
  async check(): Promise<boolean> {
    await this.#inTurn(() => this.#read());
    return this.mismatch === undefined;
  }

  /**
   * Stamps the data. Call it when the data directory exists and the server is about to start.
   * @throws OperationError on a mismatch
   */
  async beforeStart(): Promise<void> {
    await this.#inTurn(async () => {
      const seen = await this.#read();
      if (this.mismatch !== undefined) throw new OperationError(this.mismatch);
      await this.#advance(seen);
      // No other member will have the writes made from now on.
      await rm(historyFile(this.#deps.folder), { force: true });
      this.#run = {};
    });
  }

  /** Advances the stamp, so that a snapshot taken while the server ran counts as older than the data that it left. */
  async afterStop(): Promise<void> {
    await this.#inTurn(async () => {
      const seen = await this.#read();
      if (this.mismatch === undefined && !isPending(seen)) await this.#advance(seen);
    });
  }

  /**
   * Increments the epoch while the data changes, and detects data that is lost or replaced under the running server.
   */
  async poll(): Promise<void> {
    const { process, query } = this.#deps;
    const run = this.#run;
    const isUp = (): boolean =>
      run === this.#run && isRunning(process.run) && process.run?.readyAt !== undefined;
    if (!isUp()) return;
    // The supervisor swaps the restored data in before the next start.
    if ((await pendingRestore(this.#deps.folder)) !== undefined) return this.#end(run, 'SIGTERM');
    await this.#purgeBinlogs();
    // A server that does not respond may still be accepting writes.
    const lsn = await query(LSN).then(JSON.stringify, () => undefined);
    await this.#inTurn(async () => {
      if (isUp()) await this.#follow(run, lsn);
    });
    if (this.mismatch === undefined || run.isFenced === true || !isUp()) return;
    // It is not stopped, because its open files may be the only copy of the latest writes.
    await query('SET GLOBAL read_only = 1');
    run.isFenced = true;
  }

  /** A single server has a binary log only for backups. */
  async #purgeBinlogs(): Promise<void> {
    const oldest = await binlogToPurgeTo(this.#deps.folder);
    // The next poll tries again.
    if (oldest !== undefined)
      await this.#deps.query(`PURGE BINARY LOGS TO '${oldest}'`).catch(() => undefined);
  }

  async #follow(run: Run, lsn: string | undefined): Promise<void> {
    const seen = await this.#read();
    if (this.mismatch !== undefined) return;
    // The data was accepted or restored. A clean shutdown would write into files that this server did not open.
    if (run.isFenced === true || isPending(seen)) return this.#end(run, 'SIGKILL');
    const { ino } = await stat(join(serverPaths(this.#deps.folder).data, 'ibdata1'), { bigint: true });
    run.inode ??= ino;
    if (ino !== run.inode) {
      // A copy has replaced the files that the server writes to, so the copy is falling behind, whatever its stamp
      // says.
      await this.#writeRecord(nextStamp(seen.record, seen.stamp, randomUUID()));
      await this.#read();
    } else if (lsn === undefined || lsn !== run.lsn) await this.#advance(seen);
    run.lsn = lsn;
  }

  #end(run: Run, signal: 'SIGTERM' | 'SIGKILL'): void {
    run.isEnding = true;
    this.#deps.process.signal(signal);
  }

  async #read(): Promise<StampAndRecord> {
    const { folder, records } = this.#deps;
    const record = await records.read();
    const data = await storedData(folder);
    const noted = await readIfThere(historyFile(folder));
    const isOfMember = (history: string): boolean => noted === history || noted === GALERA_HISTORY;
    this.mismatch = singleMismatch(record, { ...data, isOfMember });
    return { record, stamp: data.stamp };
  }

  async #advance({ record, stamp }: StampAndRecord): Promise<void> {
    const next = nextStamp(record, stamp, randomUUID());
    try {
      await writeStamp(this.#deps.folder, next);
      await this.#writeRecord(next);
    } catch (error) {
      // A server on a full disk must still start, so that rows can be deleted. Its existing stamp stays valid.
      const isFull = errorCode(error) === 'ENOSPC';
      if (!isFull || stamp?.isSingle !== true || stamp.history !== next.history) throw error;
    }
  }

  async #writeRecord(record: DataStamp): Promise<void> {
    await this.#deps.records.write(record);
    this.record = record;
  }
}

/** Returns whether the operator has accepted the data and no server has started on it since. */
function isPending({ record, stamp }: StampAndRecord): boolean {
  return record?.isAccepted === true && record.history !== stamp?.history;
}
