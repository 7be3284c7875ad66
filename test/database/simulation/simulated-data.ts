/** What a simulated member has on its disk. It survives whatever ends its server; storage-faults.ts replaces it. */

/** One transaction, the same object at each server that has it. */
export interface Transaction {
  readonly sequence: number;
  readonly server: number;
  /** The id of its heartbeat row, if it begins a branch. */
  readonly marker?: number;
}

export function positionOf(transaction: Transaction | undefined): string {
  return transaction === undefined ? '' : `0-${transaction.server}-${transaction.sequence}`;
}

export class SimulatedData {
  /** Its log of writes. Sequence numbers begin with 1 and have no gaps. */
  log: Transaction[] = [];
  /** Up to here others can't read its log, since it begins with a copy. */
  begins = 0;
  /** So many of them can be seen; the others wait for an acknowledgement. */
  committed = 0;
  /** What it has received and not applied. */
  relay: Transaction[] = [];
  /** Accounts of other members that may not connect. */
  locked = new Set<string>();
  /** Undefined: it has never been a member. */
  history: string | undefined;
  epoch: number | undefined;
  /** No server can start on it. */
  isCorrupt = false;
  /** There is a folder with data. */
  isThere = false;
  isFull = false;

  /** The data of another installation. */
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

  /** Whether its log can tell what came after a transaction, or everything. */
  hasAfter(last: Transaction | undefined): boolean {
    const from = last?.sequence ?? 0;
    return from >= this.begins && (last === undefined || this.log[from - 1] === last);
  }

  /** As a backup takes it. */
  copy(): SimulatedData {
    const copy = new SimulatedData();
    copy.log = this.log.slice(0, this.committed);
    copy.committed = this.committed;
    copy.begins = this.committed;
    copy.locked = new Set(this.locked);
    copy.isThere = true;
    return copy;
  }
}
