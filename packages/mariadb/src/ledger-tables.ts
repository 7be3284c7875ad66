/** The ledger's tables in the application's database. */

/** The submitted entries, unique by key. Applications insert into it in their own transactions. */
export const itemTable = 'holdfast_ledger_item';

/** The logs themselves, which map sequence numbers to items. */
export const entryTable = 'holdfast_ledger_entry';

/** The hashes of subtrees, so that a proof need not read the whole log. */
export const nodeTable = 'holdfast_ledger_node';

/** The size and the Merkle frontier of each log. */
export const headTable = 'holdfast_ledger_head';

/** The sequencer's lease. */
export const sequencerTable = 'holdfast_ledger_sequencer';

export const ledgerTables: readonly string[] = [itemTable, entryTable, nodeTable, headTable, sequencerTable];

/** Returns a row if an application has inserted an item that has no number yet. */
export const FIND_SUBMISSION = `SELECT 1 FROM ${itemTable} WHERE queued = 1 LIMIT 1`;

/** How often an idle ledger looks for such an item, in ms. */
export const SUBMISSION_POLL_MS = 100;

/** Ends when there is such an item, or after 50 polls. It holds no lock and no snapshot between them. */
export const AWAIT_SUBMISSION = `BEGIN NOT ATOMIC DECLARE polls INT DEFAULT 0; WHILE polls < 50 AND NOT EXISTS (${FIND_SUBMISSION}) DO SET polls = polls + 1 + SLEEP(${SUBMISSION_POLL_MS / 1_000}); END WHILE; END`;
