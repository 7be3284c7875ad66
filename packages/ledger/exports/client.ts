/** The client of a ledger, and its errors and limits. */
export { LedgerConflictError, LedgerRefusedError } from '../src/client/ledger-error.ts';
export { Ledger } from '../src/client/ledger.ts';
export type { Entry, Receipt } from '../src/entry.ts';
export { MAX_LOGS_ON_KUBERNETES, MAX_PAYLOAD_BYTES } from '../src/limits.ts';
