/** The key was used before, with another payload. Sending it again leads to the same. */
export class LedgerConflictError extends Error {
  override readonly name = 'LedgerConflictError';
}

/** The ledger refuses the request: it is to be changed before it is sent again. */
export class LedgerRefusedError extends Error {
  override readonly name = 'LedgerRefusedError';
}

/** Nobody has answered in time. What was sent may have been appended: send it again, with the same key. */
export class LedgerUnavailableError extends Error {
  override readonly name = 'LedgerUnavailableError';
}

/** A checkpoint or a proof does not hold. */
export class LedgerProofError extends Error {
  override readonly name = 'LedgerProofError';
}
