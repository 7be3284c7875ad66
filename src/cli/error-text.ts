/** An error in words. Pure. */
import { UserError } from '../base/errors.ts';

/** The message and those of its causes, each once: some messages have the words of their cause already. */
export function withCauses(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  if (error instanceof UserError || error.cause === undefined) return error.message;
  const cause = withCauses(error.cause);
  return error.message.includes(cause) ? error.message : `${error.message}: ${cause}`;
}
