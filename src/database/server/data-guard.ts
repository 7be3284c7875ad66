/**
 * Keeps a single server from working on data that is not the latest of its database, and keeps the stamp of that data and the record
 * up to date. The stamp is always written first, so a crash never leaves a record that is ahead of the right data.
 */
import { randomUUID } from 'node:crypto';
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, OperationError } from '../../base/errors.ts';
import { readIfThere } from '../../base/files.ts';
import { storedData, writeStamp, type DataStamp } from '../data-stamp.ts';
import { historyFile } from '../replication/agent-server.ts';
import { serverPaths } from '../single-server.ts';
import { nextStamp, singleMismatch } from './data-record.ts';
import { isRunning, type ServerProcess } from './server-process.ts';

/** How often `poll` is to be called. */
export const GUARD_INTERVAL_MS = 1_000;

export interface RecordStore {
  read(): Promise<DataStamp | undefined>;
  write(record: DataStamp): Promise<void>;
}

export interface GuardParts {
  /** The server's own folder. */
  readonly folder: string;
  readonly records: RecordStore;
  readonly process: Pick<ServerProcess, 'life' | 'signal'>;
  /** Runs a statement as the administrator. */
  readonly query: (sql: string) => Promise<unknown>;
}

interface Seen {
  readonly record: DataStamp | undefined;
  readonly stamp: DataStamp | undefined;
}

/** What is known of one run of the server. */
interface Run {
  lsn?: string | undefined;
  /** Of the system tablespace that it has open. */
  inode?: bigint | undefined;
  isFenced?: true;
}

/** What the history file of a Galera member says in place of a history. */
const GALERA_HISTORY = 'galera';
const LSN = "SHOW GLOBAL STATUS LIKE 'Innodb_lsn_current'";

export class DataGuard {
  readonly #parts: GuardParts;
  #run: Run = {};
  #last: Promise<unknown> = Promise.resolve();
  /** Why the server must not work on the data, by the last check. */
  mismatch: string | undefined;
  /** The last record that was written here. */
  record: DataStamp | undefined;

  constructor(parts: GuardParts) {
    this.#parts = parts;
  }

  /** Whether the server may be started. Changes no file. */
  async check(): Promise<boolean> {
    await this.#inTurn(() => this.#look());
    return this.mismatch === undefined;
  }

  /** Call it when the data directory is there and the server is about to start. @throws OperationError for a mismatch */
  async beforeStart(): Promise<void> {
    await this.#inTurn(async () => {
      const seen = await this.#look();
      if (this.mismatch !== undefined) throw new OperationError(this.mismatch);
      await this.#advance(seen);
      // No member has what is written from now on.
      await rm(historyFile(this.#parts.folder), { force: true });
      this.#run = {};
    });
  }

  /** Makes a snapshot of the running server older than the data that it has left. */
  async afterStop(): Promise<void> {
    await this.#inTurn(async () => {
      const seen = await this.#look();
      if (this.mismatch === undefined && !isPending(seen)) await this.#advance(seen);
    });
  }

  /** Counts the epoch up while the data changes, and notices data that is lost or replaced under the running server. */
  async poll(): Promise<void> {
    const { process, query } = this.#parts;
    const run = this.#run;
    const isUp = (): boolean =>
      run === this.#run && isRunning(process.life) && process.life?.readyAt !== undefined;
    if (!isUp()) return;
    // A server that does not answer may take writes all the same.
    const lsn = await query(LSN).then(JSON.stringify, () => undefined);
    await this.#inTurn(async () => {
      if (isUp()) await this.#follow(run, lsn);
    });
    if (this.mismatch === undefined || run.isFenced === true || !isUp()) return;
    // It is not stopped, because its open files may be the only copy of the latest writes.
    await query('SET GLOBAL read_only = 1');
    run.isFenced = true;
  }

  async #follow(run: Run, lsn: string | undefined): Promise<void> {
    const seen = await this.#look();
    if (this.mismatch !== undefined) return;
    // The data was accepted or put back. A clean shutdown would write into files that it has not opened.
    if (run.isFenced === true || isPending(seen)) return this.#parts.process.signal('SIGKILL');
    const { ino } = await stat(join(serverPaths(this.#parts.folder).data, 'ibdata1'), { bigint: true });
    run.inode ??= ino;
    if (ino !== run.inode) {
      // A copy has taken the place of the files that the server writes to, so it falls behind whatever its stamp says.
      await this.#writeRecord(nextStamp(seen.record, seen.stamp, randomUUID()));
      await this.#look();
    } else if (lsn === undefined || lsn !== run.lsn) await this.#advance(seen);
    run.lsn = lsn;
  }

  async #look(): Promise<Seen> {
    const { folder, records } = this.#parts;
    const record = await records.read();
    const data = await storedData(folder);
    const noted = await readIfThere(historyFile(folder));
    const isOfMember = (history: string): boolean => noted === history || noted === GALERA_HISTORY;
    this.mismatch = singleMismatch(record, { ...data, isOfMember });
    return { record, stamp: data.stamp };
  }

  async #advance({ record, stamp }: Seen): Promise<void> {
    const next = nextStamp(record, stamp, randomUUID());
    try {
      await writeStamp(this.#parts.folder, next);
      await this.#writeRecord(next);
    } catch (error) {
      // A server on a full disk has to start, so that rows can be deleted. The stamp that it has stays valid.
      const isFull = errorCode(error) === 'ENOSPC';
      if (!isFull || stamp?.isSingle !== true || stamp.history !== next.history) throw error;
    }
  }

  async #writeRecord(record: DataStamp): Promise<void> {
    await this.#parts.records.write(record);
    this.record = record;
  }

  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(work);
    this.#last = result.catch(() => undefined);
    return result;
  }
}

/** A person has accepted the data, and no server has been started on it since. */
function isPending({ record, stamp }: Seen): boolean {
  return record?.isAccepted === true && record.history !== stamp?.history;
}
