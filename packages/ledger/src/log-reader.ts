/**
 * Reads logs from the database, in any process. Every read is a snapshot, so it sees a prefix of the log that never
 * changes.
 */
import { createPool, type Pool, type RowDataPacket } from 'mysql2/promise';
import { connectionOptions } from '@holdfast/mariadb';
import { entryTable, erase, headTable, itemTable, nodeTable } from '@holdfast/mariadb/tables';
import { isWithoutGalera, SYNCED_READS } from './galera-reads.ts';
import { LogChanged } from './divergence.ts';
import { hasItsPayload } from './entry-form.ts';
import { entryLeaf, timeText, type Entry, type Receipt } from './entry.ts';
import {
  decodeTree,
  edgeNode,
  EMPTY_TREE,
  STORED_LEVELS,
  treeRoot,
  type GrowingTree,
} from './merkle/growing-tree.ts';
import { ProofMaker } from './merkle/proofs.ts';
import { nodeHash } from './merkle/tree-hash.ts';
import { SyncedReads, type LogSize } from './synced-reads.ts';

const CONNECTIONS = 4;
const WAITING = 1_000;
/** The query timeout, after which the server counts as unavailable, in ms. */
const READ_TIMEOUT = 10_000;
/** The number of entries sampled to estimate payload sizes, and the approximate size limit of a page. */
const FEW = 100;
const PAGE_CHARACTERS = 4_000_000;
/** How many hashes are read at once for a proof. */
const TILE = 2 ** STORED_LEVELS;

/** Rows beyond the head are not part of the log, however they got there. */
const SIZE = `SELECT size FROM ${headTable} WHERE log = ?`;

const columns = 'e.seq, e.time, i.entry_key, i.payload, e.salt, e.payload_hash';

export interface LogHead {
  readonly log: string;
  readonly size: number;
  /** The time of the last entry. */
  readonly time: string;
  readonly tree: GrowingTree;
}

/** Entries or hashes that the log's size implies are missing. */
export class LogIncomplete extends LogChanged {}

export class LogReader {
  readonly #pool: Pool;
  readonly #synced: SyncedReads;

  constructor(url: string) {
    this.#pool = createPool({
      ...connectionOptions(url),
      connectionLimit: CONNECTIONS,
      queueLimit: WAITING,
    });
    // This runs before the query that the connection was opened for.
    this.#pool.pool.on('connection', (connection) => {
      connection.query(SYNCED_READS, (error) => {
        if (error !== null && !isWithoutGalera(error)) connection.destroy();
      });
    });
    this.#synced = new SyncedReads(this.#pool);
  }

  /** Records what this process has committed, so that reads up to there need no extra sync. */
  noteCommitted(reach: LogSize): void {
    this.#synced.note(reach);
  }

  async close(): Promise<void> {
    await this.#pool.end();
  }

  async heads(logs?: readonly string[]): Promise<LogHead[]> {
    if (logs?.length === 0) return [];
    const which = logs === undefined ? '' : 'WHERE log IN (?)';
    const rows = await this.#synced.rows({
      sql: `SELECT log, size, time, frontier FROM ${headTable} ${which} ORDER BY log`,
      values: [logs],
      reach: (found) => found.map((row) => ({ log: String(row['log']), size: Number(row['size']) })),
    });
    return rows.map((row) => ({
      log: String(row['log']),
      size: Number(row['size']),
      time: timeText(Number(row['time'])),
      tree: decodeTree(Number(row['size']), row['frontier'] as Buffer),
    }));
  }

  async head(log: string): Promise<LogHead | undefined> {
    return (await this.heads([log]))[0];
  }

  /** Whether the last entry of a log is the one that its head names. A log without a head must have no entries. */
  async endsAtHead(log: string): Promise<boolean> {
    const last = `SELECT MAX(seq) FROM ${entryTable} WHERE log = ?`;
    const [row] = await this.#rows(`SELECT (${last}) <=> (${SIZE}) AS is_same`, [log, log]);
    return row?.['is_same'] === 1;
  }

  /** Returns up to `most` entries in order, starting at `from`. */
  async entries(log: string, from: number, most: number): Promise<Entry[]> {
    const rows = await this.#synced.rows({
      sql: `SELECT ${columns} FROM ${entryTable} e STRAIGHT_JOIN ${itemTable} i ON i.id = e.item
       WHERE e.log = ? AND e.seq >= ? AND e.seq <= (${SIZE}) ORDER BY e.seq LIMIT ?`,
      values: [log, from, log, most],
      reach: (found) => found.slice(-1).map((row) => ({ log, size: Number(row['seq']) })),
    });
    return rows.map(entryOf);
  }

  /** Like `entries`, but returns fewer if they are large. Only an empty page marks the end. */
  async page(log: string, from: number, most: number): Promise<Entry[]> {
    const first = await this.entries(log, from, Math.min(most, FEW));
    const characters = first.reduce((sum, { payload }) => sum + (payload?.length ?? 0), 0);
    const isAll = first.length < FEW || most <= FEW;
    if (isAll || (characters / FEW) * most > PAGE_CHARACTERS) return first;
    return [...first, ...(await this.entries(log, from + FEW, most - FEW))];
  }

  /** Returns undefined until the entry is numbered. */
  async receipt(log: string, key: string): Promise<Receipt | undefined> {
    const [row] = await this.#synced.rows({
      sql: `SELECT ${columns} FROM ${itemTable} i JOIN ${entryTable} e ON e.item = i.id
       WHERE i.log = ? AND i.entry_key = ? AND e.seq <= (${SIZE})`,
      values: [log, key, log],
      reach: (found) => found.map(({ seq }) => ({ log, size: Number(seq) })),
    });
    return row && receiptOf(log, entryOf(row));
  }

  /** Removes the payload and the salt; number, time and hash stay. @returns whether there is such an entry */
  async erase(log: string, seq: number): Promise<boolean> {
    const [entry] = await this.#rows(
      `SELECT LOWER(HEX(payload_hash)) AS hash FROM ${entryTable} WHERE log = ? AND seq = ?`,
      [log, seq],
    );
    if (entry === undefined) return false;
    const connection = await this.#pool.getConnection();
    try {
      const run = (sql: string): Promise<unknown> => connection.query({ sql, timeout: READ_TIMEOUT });
      await erase(run, { log, seq, hash: String(entry['hash']) });
      return true;
    } finally {
      // The session's binary log settings were changed, so the connection must not return to the pool.
      connection.destroy();
    }
  }

  /**
   * Returns a proof maker that caches what it reads, so it is for one request only.
   * @param tree the head's tree, whose frontier then need not be read
   */
  proofs(log: string, tree = EMPTY_TREE): ProofMaker {
    const tiles = new Map<string, Promise<Buffer[]>>();
    return new ProofMaker(async (level, position) => {
      const known = edgeNode(tree, level, position);
      if (known !== undefined) return known;
      const width = 2 ** (level % STORED_LEVELS);
      const stored = level - (level % STORED_LEVELS);
      const first = position * width;
      const tile = Math.floor(first / TILE);
      const name = `${stored}/${tile}`;
      const hashes = tiles.get(name) ?? this.#tile(log, stored, tile);
      tiles.set(name, hashes);
      const own = (await hashes).slice(first % TILE, (first % TILE) + width);
      if (own.length < width) throw new LogIncomplete(`the database lacks a part of the log ${log}`);
      return folded(own);
    });
  }

  /**
   * Recomputes about `most` of a log's latest entries.
   * @returns whether they and their payloads match the stored tree
   */
  async isSound(log: string, size: number, most: number): Promise<boolean> {
    const blocks = Math.floor(size / TILE);
    const first = Math.max(0, blocks - Math.ceil(most / TILE));
    const proofs = this.proofs(log);
    for (let block = first; block <= blocks; block += 1) {
      const entries = await this.entries(log, block * TILE + 1, TILE);
      if (!entries.every(hasItsPayload)) return false;
      // The last block is incomplete, so it has no stored node. Roots are computed from its entries.
      if (block === blocks) continue;
      const stored = await proofs.root((block + 1) * TILE, block * TILE);
      if (!folded(entries.map(entryLeaf)).equals(stored)) return false;
    }
    return true;
  }

  /** Returns up to one tile of a level's hashes. */
  async #tile(log: string, level: number, tile: number): Promise<Buffer[]> {
    const first = tile * TILE;
    if (level === 0) return this.#leaves(log, first + 1);
    const rows = await this.#rows(
      `SELECT hash FROM ${nodeTable} WHERE log = ? AND level = ? AND position >= ? ORDER BY position LIMIT ?`,
      [log, level, first, TILE],
    );
    return rows.map((row) => row['hash'] as Buffer);
  }

  /** Returns one tile of leaves, without reading the payloads, which may be large. */
  async #leaves(log: string, from: number): Promise<Buffer[]> {
    const rows = await this.#rows(
      `SELECT e.seq, e.time, i.entry_key, e.payload_hash FROM ${entryTable} e STRAIGHT_JOIN ${itemTable} i ON i.id = e.item
       WHERE e.log = ? AND e.seq >= ? ORDER BY e.seq LIMIT ?`,
      [log, from, TILE],
    );
    return rows.map((row) => entryLeaf(numberedOf(row)));
  }

  async #rows(sql: string, values: unknown[]): Promise<RowDataPacket[]> {
    const [rows] = await this.#pool.query<RowDataPacket[]>({ sql, values, timeout: READ_TIMEOUT });
    return rows;
  }
}

export function receiptOf(log: string, { seq, time, key, hash }: Entry): Receipt {
  return { log, seq, time, key, hash };
}

/** Returns the root according to the head alone. */
export function rootOfHead({ tree }: LogHead): Buffer {
  return treeRoot(tree);
}

function entryOf(row: RowDataPacket): Entry {
  const salt = row['salt'] as Buffer | null;
  const { seq, time, key, hash } = numberedOf(row);
  const payload = row['payload'] as string | null;
  return { seq, time, key, payload, salt: salt === null ? null : salt.toString('hex'), hash };
}

function numberedOf(row: RowDataPacket): Omit<Entry, 'payload' | 'salt'> {
  return {
    seq: Number(row['seq']),
    time: timeText(Number(row['time'])),
    key: String(row['entry_key']),
    hash: (row['payload_hash'] as Buffer).toString('hex'),
  };
}

/** Returns the root of a list of hashes whose length is a power of two. */
function folded(hashes: readonly Buffer[]): Buffer {
  let level = hashes;
  while (level.length > 1)
    level = Array.from({ length: level.length / 2 }, (_, index) =>
      nodeHash(level[index * 2] ?? EMPTY, level[index * 2 + 1] ?? EMPTY),
    );
  return level[0] ?? EMPTY;
}

const EMPTY = Buffer.alloc(0);
