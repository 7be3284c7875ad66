/** How far a server of the database is, for people. Pure. */
import type { DatabaseMember } from '../../platform/observation.ts';

/** Empty where neither position nor lag is known. */
export function progressOf({ role, gtid = '', behind }: DatabaseMember): string {
  const lag = role === 'replica' && behind !== undefined ? `${behind} s behind` : '';
  return [gtid, lag].filter((words) => words !== '').join(', ');
}
