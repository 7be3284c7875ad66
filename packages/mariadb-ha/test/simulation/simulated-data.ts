/** A simulated member's disk. It survives any crash of its server, and storage-faults.ts replaces it. */
import type { GaleraPosition } from '../../src/galera/position.ts';
import type { RelaxedRun } from '../../src/recovery/relaxed-run.ts';
import type { Random } from '@holdfast/testing/random';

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
  /** How many transactions the redo log and the binary log have on the disk, if that may be fewer than all. */
  synced: { readonly redo: number; readonly log: number } | undefined;
  /** What InnoDB has, if a crash has made that differ from the binary log. */
  stored: readonly Transaction[] | undefined;
  /** A crash has lost a transaction before InnoDB's last one. */
  hasGap = false;
  relaxedRun: RelaxedRun | undefined;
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

  /** Call it before transactions are appended. */
  willCommit(isRelaxed: boolean): void {
    const { length } = this.log;
    this.synced = isRelaxed ? (this.synced ?? { redo: length, log: length }) : undefined;
  }

  sync(file: 'redo' | 'log'): void {
    this.synced &&= { ...this.synced, [file]: this.log.length };
  }

  /** Each log loses a tail of its own. */
  loseUnsynced(random: Random): this {
    const { synced, log } = this;
    if (synced === undefined) return this;
    const end = (least: number): number => Math.max(least, log.length - random.pick([0, 1, 5, 50]));
    const redo = end(synced.redo);
    const logged = end(synced.log);
    if (redo !== logged) this.stored ??= log.slice(0, redo);
    this.hasGap ||= redo > synced.redo + 1 && random.next() < 0.1;
    this.log = log.slice(0, logged);
    this.committed = logged;
    this.synced = undefined;
    return this;
  }

  resetLog(): void {
    this.log = [...(this.stored ?? this.log)];
    this.begins = this.log.length;
    this.committed = this.log.length;
    this.stored = undefined;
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
