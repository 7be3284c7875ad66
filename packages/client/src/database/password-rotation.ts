/** The interface for rotating database passwords, which each platform implements. */
import { OperationError, sleep } from '@holdfast/base';

/**
 * The three steps of a password rotation. Each resolves once every server has applied it, and resumes an interrupted
 * rotation.
 */
export interface PasswordRotation {
  /** Makes the new passwords valid alongside the old ones. */
  begin(): Promise<void>;
  /** Gives the new passwords to instances that start from now on. */
  use(): Promise<void>;
  /** Revokes the old passwords. */
  end(): Promise<void>;
  /** Gives one account a new password at once, outside of these steps. */
  replace(user: string): Promise<void>;
}

/**
 * Polls until `late` returns no names.
 * @param late returns those that have not applied the step yet
 * @param pace in ms
 * @throws OperationError when `limit` is aborted first
 */
export async function untilApplied(
  late: () => Promise<string[]>,
  limit: AbortSignal,
  pace: number,
): Promise<void> {
  for (let left = await late(); left.length > 0; left = await late()) {
    if (limit.aborted)
      throw new OperationError(
        `${left.join(', ')} did not apply the new passwords in time. The old ones stay valid; run it again: holdfast database rotate`,
      );
    await sleep(pace);
  }
}
