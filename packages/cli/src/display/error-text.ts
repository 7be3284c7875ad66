/** Formats an error for the terminal. Pure. */
import { UserError } from '@holdfast/base';

/** Joins the messages of an error and its causes, leaving out a cause that a message already quotes. */
export function withCauses(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof UserError || error.cause === undefined) return error.message;
  const cause = withCauses(error.cause);
  return error.message.includes(cause) ? error.message : `${error.message}: ${cause}`;
}
