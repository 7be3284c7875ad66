import { UserError } from '@holdfast/base';
import { parseDuration } from '@holdfast/base/text';

/** The longest delay that a timer supports, in ms. */
const LONGEST = 2 ** 31 - 1;

/**
 * Parses a flag's value, such as `30s`, to ms.
 * @throws UserError when it is not a duration
 */
export function durationOf(option: string, text: string): number {
  const value = parseDuration(text);
  if (Number.isNaN(value)) throw new UserError(`${option} is a time such as 30s, 10m or 1h, not "${text}"`);
  return Math.min(value, LONGEST);
}
