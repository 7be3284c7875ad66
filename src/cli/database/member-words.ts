/** Describes the replication state of database members. Pure. */
import { warnsOfLostRows } from '../../database/tables/table-safety.ts';
import type { DatabaseMember } from '../../platform/observation.ts';

/** Returns the GTID and the lag, or an empty string when neither is known. */
export function progressOf({ role, gtid = '', behind }: DatabaseMember): string {
  const lag = role === 'replica' && behind !== undefined ? `${behind} s behind` : '';
  return [gtid, lag].filter((words) => words !== '').join(', ');
}

/** Returns the primary's warnings about tables whose rows no other server has. */
export function unreplicatedRows(members: readonly DatabaseMember[]): string[] {
  return members.find(({ role }) => role === 'primary')?.warnings?.filter(warnsOfLostRows) ?? [];
}
