/** The key was already used with another payload. Retrying will not help. */
export class LedgerConflictError extends Error {
  override readonly name = 'LedgerConflictError';
}

/** The ledger rejected the request. It must be changed before it is retried. */
export class LedgerRefusedError extends Error {
  override readonly name = 'LedgerRefusedError';
}

/** The ledger did not respond in time. The entry may have been appended, so retry with the same key. */
export class LedgerUnavailableError extends Error {
  override readonly name = 'LedgerUnavailableError';
}

/** A checkpoint or a proof is invalid. */
export class LedgerProofError extends Error {
  override readonly name = 'LedgerProofError';
}
