/**
 * A log whose server was killed may end within an event, and after a power cut in zeros. mariadb-binlog prints all that precedes that,
 * and then reports an error. Its --force-read is no way out: it would print the broken event for ever.
 */
import { ToolFailure } from '../programs/tools.ts';

export const TORN_END = /read_log_event\(\): 'Event (?:truncated|invalid)'/;

/** Ignores the failure of a mariadb-binlog that has reached such an end. */
export function unlessTorn(error: unknown): string {
  if (error instanceof ToolFailure && TORN_END.test(error.stderr)) return '';
  throw error;
}
