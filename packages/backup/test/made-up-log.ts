/** Binary log events and a store in memory, for tests that need no server. */
import { crc32, deflateSync } from 'node:zlib';
import { BINLOG_MAGIC, type Transaction } from '@holdfast/mariadb-ha/backup';
import type { Archive } from '../src/archive/archive.ts';
import type { Leg } from '../src/archive/history.ts';
import { chainOf, transactionsOf } from '../src/archive/read-log.ts';
import { Locked, type ObjectStore } from '../src/store/object-store.ts';

function event(type: number, body: Buffer): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(19), body, Buffer.alloc(4)]);
  bytes.writeUInt8(type, 4);
  bytes.writeUInt32LE(1, 5);
  bytes.writeUInt32LE(bytes.length, 9);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, -4)), bytes.length - 4);
  return bytes;
}

export const FORMAT = event(15, Buffer.from('format'));

/** Returns the start of a log file that follows the transaction `0-1-before`. */
export function logFileStart(before: number): Buffer {
  const list = Buffer.alloc(20);
  list.writeUInt32LE(before === 0 ? 0 : 1);
  list.writeUInt32LE(1, 8);
  list.writeBigUInt64LE(BigInt(before), 12);
  return Buffer.concat([BINLOG_MAGIC, FORMAT, event(163, list)]);
}

/** Returns the events of the transaction `0-1-sequence`, which writes one row. */
export function transaction(sequence: number, row: string): Buffer {
  const gtid = Buffer.alloc(19);
  gtid.writeBigUInt64LE(BigInt(sequence));
  return Buffer.concat([
    event(162, gtid),
    event(160, Buffer.from(`INSERT INTO orders VALUES ('${row}')`)),
    event(19, Buffer.from(`${'\0'.repeat(8)}\x04shop\0\x06orders\0`)),
    event(23, Buffer.from(`${'\0'.repeat(8)}${row}`)),
    event(16, Buffer.alloc(8)),
  ]);
}

/** Returns the events of the transaction `0-1-sequence`, which is one statement as text. */
export function schemaChange(sequence: number, sql: string, isCompressed = false): Buffer {
  const gtid = Buffer.alloc(19);
  gtid.writeBigUInt64LE(BigInt(sequence));
  gtid.writeUInt8(1, 12);
  const text = isCompressed
    ? [Buffer.from([0x82, sql.length >> 8, sql.length]), deflateSync(sql)]
    : [Buffer.from(sql)];
  return Buffer.concat([
    event(162, gtid),
    event(isCompressed ? 165 : 2, Buffer.concat([Buffer.alloc(14), ...text])),
  ]);
}

/** Yields the transactions that a restore along these legs applies. */
export async function* replayed(archive: Archive, legs: readonly Leg[]): AsyncGenerator<Transaction> {
  for (const leg of legs) if (leg.afterEntry < leg.to.entry) yield* replayedIn(archive, leg);
}

async function* replayedIn(
  archive: Archive,
  { afterEntry, afterSequence, to }: Leg,
): AsyncGenerator<Transaction> {
  for await (const open of chainOf(archive, [afterEntry + 1, to.entry], new AbortController().signal))
    for await (const found of transactionsOf(open))
      if (found.sequence > afterSequence && found.sequence <= to.sequence) yield found;
}

export class MemoryStore implements ObjectStore {
  readonly location = 'memory';
  readonly objects = new Map<string, Buffer>();
  /** Stands for a bucket's lock. */
  isLocked: (name: string) => boolean = () => false;

  async create(name: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<boolean> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of content instanceof Uint8Array ? [content] : content) chunks.push(chunk);
    return !this.objects.has(name) && this.objects.set(name, Buffer.concat(chunks)).has(name);
  }

  async read(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    const content = this.objects.get(name);
    return content && ReadableStream.from([content]);
  }

  async has(name: string): Promise<boolean> {
    return this.objects.has(name);
  }

  async *list(folder: string, after = ''): AsyncGenerator<string> {
    yield* [...this.objects.keys()]
      .filter((name) => name.startsWith(`${folder}/`) && name > after)
      .toSorted();
  }

  async remove(name: string): Promise<void> {
    if (this.objects.has(name) && this.isLocked(name)) throw new Locked(`${name} is locked`);
    this.objects.delete(name);
  }
}
