/** A simulated member's disk. It survives any crash of its server, and storage-faults.ts replaces it. */
import type { GaleraPosition } from '../../../src/database/galera/position.ts';

/** One transaction, the same object at each server that has it. */
export interface Transaction {
  readonly sequence: number;
  readonly server: number;
  /** The id of its heartbeat row, if it begins a branch. */
  readonly marker?: number;
  /** The number of the restore whose data ends with it. */
  readonly restore?: number;
}

export function positionOf(transaction: Transaction | undefined): string {
  return transaction === undefined ? '' : `0-${transaction.server}-${transaction.sequence}`;
}

export class SimulatedData {
  /** The binary log. Sequence numbers start at 1 and have no gaps. */
  log: Transaction[] = [];
  /** Other members cannot read the log before this point, since the data started as a clone. */
  begins = 0;
  /** The number of visible transactions. The rest are waiting for an acknowledgement. */
  committed = 0;
  /** The relay log: transactions that were received and not applied. */
  relay: Transaction[] = [];
  /** Its host has crashed, which may have cut off the relay log. */
  hasLostPower = false;
  /** The locked replication accounts. */
  locked = new Set<string>();
  /** Undefined if the data has never belonged to a member. */
  history: string | undefined;
  epoch: number | undefined;
  /** The position that a Galera server has flushed. */
  galera: GaleraPosition | undefined;
  /** No server can start on it. */
  isCorrupt = false;
  /** The data directory exists. */
  isThere = false;
  isFull = false;

  /** Returns the data of another installation. */
  static foreign(length: number): SimulatedData {
    const log = Array.from({ length }, (_, index) => ({ sequence: index + 1, server: 1 }));
    return Object.assign(new SimulatedData(), {
      log,
      committed: log.length,
      history: 'foreign',
      epoch: 50,
      isThere: true,
    });
  }

  snapshot(): SimulatedData {
    const { log, relay, locked } = this;
    return Object.assign(new SimulatedData(), this, {
      log: [...log],
      relay: [...relay],
      locked: new Set(locked),
      isFull: false,
    });
  }

  /** The last GTID of each writer. */
  get logged(): string {
    return [...new Map(this.log.map((one) => [one.server, positionOf(one)])).values()].join(',');
  }

  has(transaction: Transaction): boolean {
    return this.log[transaction.sequence - 1] === transaction && transaction.sequence <= this.committed;
  }

  /** Returns whether the log has everything after this transaction, or from the start. */
  hasAfter(last: Transaction | undefined): boolean {
    const from = last?.sequence ?? 0;
    return from >= this.begins && (last === undefined || this.log[from - 1] === last);
  }

  /** Returns a clone, as a backup would take it. */
  clone(): SimulatedData {
    const clone = new SimulatedData();
    clone.log = this.log.slice(0, this.committed);
    clone.committed = this.committed;
    clone.begins = this.committed;
    clone.locked = new Set(this.locked);
    clone.isThere = true;
    return clone;
  }
}
