/** Looks up keys that may already exist, because a client has retried or a commit's outcome is unknown. */
import { payloadHash, timeText, type Receipt } from '../entry.ts';
import { entryTable, itemTable } from '../../database/ledger-tables.ts';
import type { AppendOutcome, Submission } from './append-queue.ts';
import { bufferOf, text, type Row, type Statements } from './ledger-session.ts';

export interface ExistingEntry {
  /** Unset while the entry is inserted but not numbered. */
  readonly receipt?: Receipt;
  /** Whether the entry was submitted with this payload, as far as that can still be determined. */
  readonly isSame: (payload: string) => boolean;
}

/** The result's keys come from `keyOf`. */
export async function findSubmitted(
  session: Statements,
  submissions: readonly Submission[],
): Promise<Map<string, ExistingEntry>> {
  if (submissions.length === 0) return new Map();
  const wanted = submissions.map(({ log, key }) => `(${text(log)},${text(key)})`);
  const rows = await session.rows(
    `SELECT i.log, i.entry_key, i.payload, e.seq, e.time, e.salt, e.payload_hash
     FROM ${itemTable} i LEFT JOIN ${entryTable} e ON e.item = i.id WHERE (i.log, i.entry_key) IN (${wanted.join()})`,
  );
  return new Map(rows.map((row) => found(row)));
}

function found(row: Row): [string, ExistingEntry] {
  const [log, key] = [String(row['log']), String(row['entry_key'])];
  if (row['seq'] === null) return [keyOf({ log, key }), { isSame: (other) => row['payload'] === other }];
  const hash = bufferOf(row['payload_hash']).toString('hex');
  const { salt } = row;
  const receipt = { log, seq: Number(row['seq']), time: timeText(Number(row['time'])), key, hash };
  // An erased payload cannot be compared, so it matches anything.
  const isSame = (other: string): boolean =>
    !Buffer.isBuffer(salt) || payloadHash(salt.toString('hex'), other) === hash;
  return [keyOf({ log, key }), { receipt, isSame }];
}

export function outcomeFor(
  { payload }: Submission,
  found: ExistingEntry | undefined,
): AppendOutcome | undefined {
  if (found === undefined) return undefined;
  if (!found.isSame(payload)) return { kind: 'conflict' };
  return found.receipt && { kind: 'numbered', receipt: found.receipt };
}

/** The result is unambiguous, because a log's name cannot contain a newline. */
export function keyOf({ log, key }: Pick<Submission, 'log' | 'key'>): string {
  return `${log}\n${key}`;
}
