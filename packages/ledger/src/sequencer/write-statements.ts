/** The SQL statements with which a batch writes. */
import { entryTable, headTable, itemTable, nodeTable } from '@holdfast/mariadb/tables';
import { encodeFrontier } from '../merkle/growing-tree.ts';
import { bytes, text, type Statements } from './ledger-session.ts';
import { NEW_HEAD, type HeadChange, type Numbered } from './number-entries.ts';

/** HTTP entries are numbered in the same transaction, so they are inserted with `queued = 0`. */
export function insertItems(
  items: readonly { readonly log: string; readonly key: string; readonly payload: string }[],
): string {
  const values = items.map(({ log, key, payload }) => `(${text(log)},${text(key)},0,${text(payload)})`);
  return `INSERT INTO ${itemTable} (log, entry_key, queued, payload) VALUES ${values.join()} RETURNING id`;
}

/** Returns the statements that insert the entries, their tree nodes, and the heads of new logs. */
export function writeEntries(
  items: readonly number[],
  entries: readonly Numbered[],
  heads: readonly HeadChange[],
): string[] {
  const values = entries.map(
    ({ log, seq, time, salt, hash }, index) =>
      `('${log}',${seq},${items[index]},${time},${bytes(salt)},${bytes(hash)})`,
  );
  const nodes = heads.flatMap((head) =>
    head.nodes.map(
      ({ level, position, hash }) => `('${head.log}',${level},${position},${bytes(hash.toString('hex'))})`,
    ),
  );
  const begun = heads.filter(({ before }) => before === NEW_HEAD).map(({ log }) => `('${log}',0,0,0,'')`);
  return [
    `INSERT INTO ${entryTable} (log, seq, item, time, salt, payload_hash) VALUES ${values.join()}`,
    ...(nodes.length === 0
      ? []
      : [`INSERT INTO ${nodeTable} (log, level, position, hash) VALUES ${nodes.join()}`]),
    ...(begun.length === 0
      ? []
      : [`INSERT INTO ${headTable} (log, epoch, size, time, frontier) VALUES ${begun.join()}`]),
  ];
}

/** Returns a compare-and-swap of the heads. Its affected-row count omits any head that has changed. */
export function moveHeads(heads: readonly HeadChange[]): string {
  const changes = heads.map(({ log, before, after }) => [
    log,
    before.epoch,
    before.tree.size,
    after.epoch,
    after.tree.size,
    after.time,
    encodeFrontier(after.tree).toString('hex'),
  ]);
  return `UPDATE JSON_TABLE(${text(JSON.stringify(changes))}, '$[*]' COLUMNS (
       log VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin PATH '$[0]',
       old_epoch BIGINT UNSIGNED PATH '$[1]', old_size BIGINT UNSIGNED PATH '$[2]',
       epoch BIGINT UNSIGNED PATH '$[3]', size BIGINT UNSIGNED PATH '$[4]',
       time BIGINT UNSIGNED PATH '$[5]', frontier VARCHAR(4096) PATH '$[6]')) j
     STRAIGHT_JOIN ${headTable} h FORCE INDEX (PRIMARY)
       ON h.log = j.log AND h.epoch = j.old_epoch AND h.size = j.old_size
     SET h.epoch = j.epoch, h.size = j.size, h.time = j.time, h.frontier = UNHEX(j.frontier)`;
}

/** Uses one primary key lookup per row, because a range scan would also wait for open transactions' rows. */
export function unqueue(ids: readonly number[]): string {
  return `UPDATE JSON_TABLE('${JSON.stringify(ids)}', '$[*]' COLUMNS (id BIGINT UNSIGNED PATH '$')) j
    STRAIGHT_JOIN ${itemTable} i FORCE INDEX (PRIMARY) ON i.id = j.id SET i.queued = 0`;
}

/** Clears `queued` unless the row is locked. */
export async function unqueueFree(session: Statements, id: number): Promise<void> {
  // With a lock timeout of 0, the server fails the statement even with SKIP LOCKED.
  const free = await session.rows(
    `SET STATEMENT innodb_lock_wait_timeout = 1 FOR SELECT id FROM ${itemTable} WHERE id = ${id} FOR UPDATE SKIP LOCKED`,
  );
  if (free.length > 0) await session.change(`UPDATE ${itemTable} SET queued = 0 WHERE id = ${id}`);
}
