/** Stores the database's data record (see data-stamp.ts) in the state folder. */
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { writeJson } from '@holdfast/base/files';
import { FileLeaseStore, NO_LEASE, type DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import {
  advanced,
  EXISTED,
  readStampFile,
  stampOfLease,
  storedData,
  type DataStamp,
  type RecordStore,
} from '@holdfast/mariadb-ha/server';
import { logFile } from '../instances/machine-instances.ts';
import { DATABASE } from '../processes/process-record.ts';
import { fileStateStore } from '../state/file-state-store.ts';
import { leaseFolder, type StateFolder } from '../state/state-folder.ts';
import { STATE_VERSION, stateVersion } from '../state/state-version.ts';

export class MachineDataRecord implements RecordStore {
  readonly #state: StateFolder;

  constructor(state: StateFolder) {
    this.#state = state;
  }

  /**
   * Reads the record for a single server. Members may have kept running without a controller, so their lease can be
   * newer than the file.
   */
  async read(): Promise<DataStamp | undefined> {
    const record = await readStampFile(this.#state.databaseRecord);
    if (record?.isAccepted === true) return record;
    const lease = await leaseIn(this.#state);
    const ofMembers = stampOfLease(lease);
    if (record?.isSingle !== true) return advanced(record, ofMembers) ?? this.#traces(lease);
    const { stamp } = await storedData(this.#state.database);
    return stamp?.isSingle === true ? record : (ofMembers ?? record);
  }

  write(record: DataStamp): Promise<void> {
    return writeJson(this.#state.databaseRecord, record);
  }

  /** @param primary the member that is ready and accepts writes */
  async followLease(primary: string): Promise<void> {
    const lease = await leaseIn(this.#state);
    if (lease.primary !== primary || lease.state !== 'active') return;
    const record = await readStampFile(this.#state.databaseRecord);
    const next = stampOfLease(lease) ?? record ?? EXISTED;
    if (!isDeepStrictEqual(next, record)) await this.write(next);
  }

  /**
   * Call this before the layout migration. Earlier releases kept no record, but their state folder shows whether a
   * database has run.
   */
  async adopt(): Promise<void> {
    const state = this.#state;
    if (stateVersion(state.root) === STATE_VERSION || existsSync(state.databaseRecord)) return;
    const { topology = 'external' } = (await fileStateStore(state).load()).active?.database ?? {};
    const hasRun = topology !== 'external' || this.#traces(await leaseIn(state)) !== undefined;
    if (hasRun || (await storedData(state.database)).hasData) await this.write(EXISTED);
  }

  /** A server only has a log once its data directory has been initialized. */
  #traces({ epoch }: DatabaseLease): DataStamp | undefined {
    return epoch > 0 || existsSync(logFile(this.#state.logs, DATABASE)) ? EXISTED : undefined;
  }
}

/** Reads the lease in this state folder, whether or not its servers are running. */
export async function leaseIn(state: StateFolder): Promise<DatabaseLease> {
  const folder = leaseFolder(state);
  return existsSync(folder) ? new FileLeaseStore(folder).read() : NO_LEASE;
}
