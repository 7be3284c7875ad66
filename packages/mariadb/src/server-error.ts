/** Classifies query errors. An error from the server has a number, and a lost connection has none. */
import { messageOf } from '@holdfast/base';
import { quoted } from '@holdfast/base/text';

/** Returns MariaDB's error number, or undefined if the error did not come from the server. */
export function errorNumber(error: unknown): number | undefined {
  const { errno } = (error ?? {}) as { errno?: unknown };
  // Operating system errors have negative numbers.
  return typeof errno === 'number' && errno > 0 ? errno : undefined;
}

/** Marks the server's own words in an error's message, because they can quote a row. */
export function quotingMessageOf(error: unknown, message: string = messageOf(error)): string {
  if (!(error instanceof Error)) return message;
  const number = errorNumber(error);
  if (number === undefined || error.message === '') return quotingMessageOf(error.cause, message);
  return message.replaceAll(error.message, (words) => quoted(words, `MariaDB's error ${number}`));
}

/**
 * Returns the error number of a statement that the server rejected.
 * @throws the error itself if the connection was lost
 */
export function refusalNumber(error: unknown): number {
  const number = errorNumber(error);
  if (number === undefined || isFatal(error)) throw error;
  return number;
}

/** Recognizes a schema change that Galera rejected at the end of a clone or base backup. A server without quorum has the same number. */
export function isPausedByCopy(error: unknown): boolean {
  return errorNumber(error) === 1047 && messageOf(error).includes('Replication paused');
}

/** Returns whether the driver reports a lost connection. Its other errors leave the connection usable. */
export function isFatal(error: unknown): boolean {
  return (error as { fatal?: unknown }).fatal === true;
}

/**
 * Returns whether the server accepted a statement.
 * @throws if the connection was lost
 */
export async function isAccepted(query: Promise<unknown>): Promise<boolean> {
  try {
    await query;
    return true;
  } catch (error) {
    if (isFatal(error)) throw error;
    return false;
  }
}
