/** The search of the logs, which the page applies to new lines and the server to older ones. Pure. */
import type { NumberedLine } from './view.ts';

/** How many of the newest matches are shown. */
export const SHOWN_LINES = 1_000;

export function matchesSearch({ id, text }: Omit<NumberedLine, 'number'>, search: string): boolean {
  return `${id} ${text}`.toLowerCase().includes(search.trim().toLowerCase());
}
