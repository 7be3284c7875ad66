/**
 * Finds where the replay of a relay log can start. After a reconnect during a transaction, a file begins with the rest of it.
 * mariadb-binlog prints that rest whatever its start position is, and drops a statement that is split.
 */
import { OperationError } from '@holdfast/base';
import { readRange } from '@holdfast/base/files';

export interface RelayStart {
  readonly files: readonly string[];
  /** The number of events to skip in the first file. */
  readonly offset: number;
}

/** A log begins with 4 magic bytes. Each event has a header of 19 bytes, with its type at offset 4 and its length at offset 9. */
const BINLOG_MAGIC = 4;
const HEADER = 19;
const TYPE_AT = 4;
const LENGTH_AT = 9;
/** Stop, rotate, format description, heartbeat, checkpoint and GTID list events belong to no transaction, and a commit has no rows. */
const WITHOUT_CHANGES = new Set([3, 4, 15, 27, 161, 163, 16]);
/** The body of a GTID event begins with its sequence number. */
const GTID = 162;
const SEQUENCE_BYTES = 8;

/**
 * @param applied the sequence number of the last transaction that the server has
 * @returns also the sequence number with which the last file of transactions begins, or 0
 * @throws OperationError if a transaction that is split, or that precedes the files, may not have been applied
 */
export async function relayStart(
  files: readonly string[],
  applied: number,
): Promise<RelayStart & { readonly last: number }> {
  let start: RelayStart | undefined = { files, offset: 0 };
  const firsts: number[] = [];
  for (const [index, file] of files.entries()) {
    const { continues, offset, sequence } = await beforeFirstGtid(file);
    if (Number.isFinite(sequence)) firsts.push(sequence);
    if (continues) start = undefined;
    if (sequence <= applied + 1) start ??= { files: files.slice(index), offset };
  }
  if (start === undefined)
    throw new OperationError(
      'a transaction is split over two relay logs, and mariadb-binlog would drop a part of it',
    );
  // MariaDB deletes a relay log once it is applied, and a crash of the host can undo that work.
  if ((firsts[0] ?? 0) > applied + 1)
    throw new OperationError('the relay log begins after a transaction that the server lacks');
  return { ...start, last: firsts.at(-1) ?? 0 };
}

/** The sequence number is infinite if no transaction begins in the file. */
async function beforeFirstGtid(
  file: string,
): Promise<{ continues: boolean; offset: number; sequence: number }> {
  for (let at = BINLOG_MAGIC, offset = 0, continues = false; ; offset += 1) {
    const event = await readRange(file, at, HEADER + SEQUENCE_BYTES);
    if (event.length < HEADER + SEQUENCE_BYTES) return { continues, offset, sequence: Infinity };
    const type = event.readUInt8(TYPE_AT);
    if (type === GTID) return { continues, offset, sequence: Number(event.readBigUInt64LE(HEADER)) };
    continues ||= !WITHOUT_CHANGES.has(type);
    const length = event.readUInt32LE(LENGTH_AT);
    if (length < HEADER) return { continues, offset, sequence: Infinity };
    at += length;
  }
}
