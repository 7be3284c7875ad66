/** Cuts a listing into pieces. A piece's stamp tells whether anything in it has changed, without a look at the archive. Pure. */
import { createHash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import type { FileEntry } from './file-entry.ts';

export interface Totals {
  readonly files: number;
  readonly bytes: number;
  /** The first user other than root who owns a file. */
  readonly owner?: number | undefined;
  readonly unreadable: number;
}

export interface ScannedPiece extends Totals {
  readonly stamp: string;
  /** The number of names in it. */
  readonly names: number;
  /** They are left out if the caller knows the stamp. */
  readonly entries?: readonly FileEntry[] | undefined;
}

/** A piece ends after one path in this many. The path decides, so a new file moves no other piece's bounds. */
const LINES_PER_PIECE = 1_024;
/** A piece also ends at about this many bytes of text. A line has a fixed part, its path, and an id for each chunk of its file. */
const TEXT = { most: 4 * 1024 ** 2, line: 150, perFileByte: 1e-5 } as const;

/** It takes entries in batches, because awaiting each one would cost more than its `lstat`. */
export async function* inPieces(
  batches: AsyncIterable<readonly FileEntry[]>,
): AsyncGenerator<FileEntry[], void> {
  let piece = [] as FileEntry[];
  let text = 0;
  for await (const batch of batches)
    for (const entry of batch) {
      piece.push(entry);
      text += TEXT.line + entry.path.length + entry.size * TEXT.perFileByte;
      if (crc32(entry.path) % LINES_PER_PIECE !== 1 && text < TEXT.most) continue;
      yield piece;
      piece = [];
      text = 0;
    }
  if (piece.length > 0) yield piece;
}

const NUMBERS_PER_ENTRY = 8;

/** Returns a digest of everything that a scan tells about these entries. */
export function stampOf(entries: readonly FileEntry[]): string {
  const numbers = new Float64Array(NUMBERS_PER_ENTRY * entries.length);
  let at = 0;
  let names = '';
  for (const { kind, path, target, mode, uid, gid, modified, changed, created, size } of entries) {
    names += target === undefined ? `${path}\0` : `${path}\0/${target}\0`;
    numbers[at++] = kind.charCodeAt(0) + 256 * kind.length;
    numbers[at++] = mode;
    numbers[at++] = uid;
    numbers[at++] = gid;
    numbers[at++] = modified;
    numbers[at++] = changed;
    numbers[at++] = created;
    numbers[at++] = size;
  }
  return createHash('sha256').update(names, 'latin1').update(numbers).digest('hex').slice(0, 16);
}

export function totalsOf(entries: readonly FileEntry[]): Totals {
  let files = 0;
  let bytes = 0;
  let unreadable = 0;
  let owner = undefined as number | undefined;
  for (const { kind, size, uid, path } of entries) {
    if (kind === 'unreadable') unreadable += 1;
    if (kind === 'file') files += 1;
    if (uid !== 0 && path !== '') owner ??= uid;
    bytes += size;
  }
  return { files, bytes, owner, unreadable };
}

export function sumOf(all: readonly Totals[]): Totals {
  const sum = (key: 'files' | 'bytes' | 'unreadable'): number =>
    all.reduce((total, one) => total + one[key], 0);
  const owner = all.find((one) => one.owner !== undefined)?.owner;
  return { files: sum('files'), bytes: sum('bytes'), owner, unreadable: sum('unreadable') };
}

export async function* entriesIn(pieces: AsyncIterable<ScannedPiece>): AsyncGenerator<FileEntry, void> {
  for await (const { entries = [] } of pieces) yield* entries;
}
