/**
 * Holdfast has two kinds of error. A `UserError` can be fixed in the file, the arguments or the machine's setup, and
 * exits with code 2. An `OperationError` is the failure of a valid request, and exits with code 1.
 */

/** A mistake by the user. The message says what is wrong, where, and what to do. Nothing has been changed. */
export class UserError extends Error {
  override readonly name = 'UserError';
}

/** A valid request that failed. `cause` holds the underlying error. */
export class OperationError extends Error {
  override readonly name = 'OperationError';
}

/** Returns the error's message, followed by that of its direct cause unless it has that already. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause instanceof Error ? error.cause.message : '';
  return error.message.includes(cause) ? error.message : `${error.message}: ${cause}`;
}

/** Returns the `code` of a system or driver error, such as `ENOENT` or `ER_LOCK_DEADLOCK`. */
export function errorCode(error: unknown): string | undefined {
  const code = typeof error === 'object' && error !== null && 'code' in error ? error.code : undefined;
  return typeof code === 'string' ? code : undefined;
}

/** The exit code for an `OperationError`. */
export const EXIT_FAILED = 1;
/** The exit code for a `UserError`. */
export const EXIT_USER = 2;

export function onlyUserError(error: unknown): UserError {
  if (error instanceof UserError) return error;
  throw error;
}
