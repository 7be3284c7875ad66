/** What a service imports as `holdfast/ledger`. */
export type { Checkpoint } from '../checkpoint.ts';
export type { Entry, Receipt } from '../entry.ts';
export type { NewEntry } from '../new-entry.ts';
export { Ledger, type LedgerOptions, type LogState } from './ledger.ts';
export {
  LedgerConflictError,
  LedgerProofError,
  LedgerRefusedError,
  LedgerUnavailableError,
} from './ledger-error.ts';
export {
  verifyCheckpoint,
  verifyConsistency,
  verifyInclusion,
  type ConsistencyProof,
  type InclusionProof,
} from './proofs.ts';
