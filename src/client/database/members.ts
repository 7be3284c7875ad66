/** Describes the replication state of database members. Pure. */
import { warnsOfLostRows } from '../../database/tables/table-safety.ts';
import type { MemberStatus } from '../../platform/status.ts';

/** Returns the GTID and the lag, or an empty string when neither is known. */
export function replicationState({ role, gtid = '', behind }: MemberStatus): string {
  const lag = role === 'replica' && behind !== undefined ? `${behind} s behind` : '';
  return [gtid, lag].filter((words) => words !== '').join(', ');
}

/** Returns the primary's warnings about tables whose rows no other server has. */
export function unreplicatedRows(members: readonly MemberStatus[]): string[] {
  return members.find(({ role }) => role === 'primary')?.warnings?.filter(warnsOfLostRows) ?? [];
}
