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
