/** How far a server of the database is, for people. Pure. */
import { warnsOfLostRows } from '../../database/tables/table-safety.ts';
import type { DatabaseMember } from '../../platform/observation.ts';

/** Empty where neither position nor lag is known. */
export function progressOf({ role, gtid = '', behind }: DatabaseMember): string {
  const lag = role === 'replica' && behind !== undefined ? `${behind} s behind` : '';
  return [gtid, lag].filter((words) => words !== '').join(', ');
}

/** The primary's warnings about tables whose rows no other server has. */
export function unreplicatedRows(members: readonly DatabaseMember[]): string[] {
  return members.find(({ role }) => role === 'primary')?.warnings?.filter(warnsOfLostRows) ?? [];
}
