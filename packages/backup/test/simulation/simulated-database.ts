/** A database whose state is a list of rows, with a binary log that can be purged, and the data that restores have replaced. */
import { Readable } from 'node:stream';
import { sleep } from '@holdfast/base';
import {
  restoredPosition,
  SEQUENCES_PER_RESTORE,
  transactionsIn,
  type BackupServer,
  type FollowResult,
  type LogBatch,
  type LogPosition,
  type LogRead,
} from '@holdfast/mariadb-ha/backup';
import { FORMAT, transaction } from '../made-up-log.ts';

export interface Data {
  rows: string[];
  /** The position before the log's first transaction. */
  start: LogPosition;
  log: { sequence: number; row: string; stamp: number }[];
  sequence: number;
  /** Its position as a replica site. */
  position?: string | undefined;
}

function positionOf({ sequence, row }: Data['log'][number]): LogPosition {
  return { gtid: `0-1-${sequence}`, print: row };
}

export class SimulatedDatabase implements BackupServer {
  readonly id = 'database';
  data: Data = { rows: [], start: { gtid: '', print: 'binlog.000001' }, log: [], sequence: 0 };
  readonly replaced = new Map<number, Data>();
  isRunning = true;
  isClosed = true;
  /** How long a response takes after the log has been read, in ms. */
  latency = 0;
  onDiscard: (restore: number, data: Data) => Promise<void> = () => Promise.resolve();
  readonly #clock: () => number;
  #base = { gtid: '', bytes: 0 };
  #run = 0;

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  write(row: string): void {
    const { data } = this;
    data.rows = [...data.rows, row];
    data.log.push({ sequence: (data.sequence += 1), row, stamp: Math.floor(this.#clock() / 1_000) * 1_000 });
  }

  purge(): void {
    this.data.start = { gtid: `0-1-${this.data.sequence}`, print: 'binlog.000002' };
    this.data.log = [];
  }

  replace(data: Data): void {
    this.data = data;
    this.#run = this.#run + 1;
  }

  swapIn(rows: string[], restore: number): void {
    this.replaced.set(restore, this.data);
    this.replace({
      rows,
      start: restoredPosition(restore),
      log: [],
      sequence: restore * SEQUENCES_PER_RESTORE,
    });
  }

  #read({ start, log }: Data, after: LogPosition): LogRead | undefined {
    const isAfter = ({ gtid, print }: LogPosition): boolean => gtid === after.gtid && print === after.print;
    const index = [start, ...log.map(positionOf)].findIndex(isAfter);
    if (index < 0) return undefined;
    const batches = log.slice(index).map((one): LogBatch => {
      const events = transaction(one.sequence, one.row);
      const content = {
        format: FORMAT.toString('base64'),
        size: events.length,
        content: events.toString('base64'),
      };
      return {
        position: positionOf(one),
        stamp: one.stamp,
        isIdle: false,
        writes: 1,
        migrations: 0,
        erasures: 0,
        queries: 0,
        file: 'binlog',
        ...content,
      };
    });
    return { batches, cursor: { file: 'binlog', offset: 0 }, isAtEnd: true, clock: this.#clock() };
  }

  async follow({ after }: Parameters<BackupServer['follow']>[0]): Promise<FollowResult> {
    if (!this.isRunning) return { kind: 'not-primary' };
    const read = after && this.#read(this.data, after);
    const run = String(this.#run);
    if (this.latency > 0) await sleep(this.latency);
    if (read !== undefined) return { kind: 'read', run, ...read };
    const positions = this.data.log.map(positionOf);
    return { kind: 'broken', first: positions[0], last: positions.at(-1) ?? this.data.start };
  }

  async bridge({ after, beforeRestore = 0 }: Parameters<BackupServer['bridge']>[0]): Promise<LogRead | null> {
    const data = this.replaced.get(beforeRestore);
    return (data && this.#read(data, after)) ?? null;
  }

  async base(): Promise<Readable> {
    const content = Buffer.from(JSON.stringify(this.data.rows));
    this.#base = { gtid: this.data.sequence === 0 ? '' : `0-1-${this.data.sequence}`, bytes: content.length };
    return Readable.from([content]);
  }

  async baseResult(): ReturnType<BackupServer['baseResult']> {
    return { ...this.#base, settings: {}, omitted: [] };
  }

  async discard({ restore }: { restore: number }): Promise<void> {
    const data = this.replaced.get(restore);
    if (data !== undefined) await this.onDiscard(restore, data);
    this.replaced.delete(restore);
  }

  async describe(): ReturnType<BackupServer['describe']> {
    return {
      sequence: this.isRunning ? this.data.sequence : undefined,
      replaced: [...this.replaced.keys()].map((restore) => ({ restore, folder: `before-${restore}` })),
    };
  }

  readonly site: BackupServer['site'] = {
    fence: async ({ isClosed }) => {
      await sleep(2);
      return (this.isClosed = isClosed ?? this.isClosed);
    },
    position: async ({ set }) => {
      await sleep(2);
      if (set !== undefined) this.data.position = set ?? undefined;
      return { position: this.data.position, isEmpty: this.data.rows.length === 0 };
    },
    apply: async ({ after, position }, events) => {
      const transactions = transactionsIn(Buffer.concat(await events.toArray()));
      if (!this.isClosed || after !== this.data.position)
        throw new Error('it is open, or at another position');
      for (const { statements } of transactions) this.write(/'(.*)'/.exec(statements[0] ?? '')?.[1] ?? '');
      this.data.position = position;
      await sleep(2);
    },
  };

  readonly omitted: BackupServer['omitted'] = async () => [];
  readonly isMigrating: BackupServer['isMigrating'] = async () => false;
  readonly digest = notSimulated;
  readonly readEvents = notSimulated;
  readonly stage = notSimulated;
  readonly commit = notSimulated;
}

function notSimulated(): Promise<never> {
  return Promise.reject(new Error('the simulation has no large transactions, and swaps data in by itself'));
}
