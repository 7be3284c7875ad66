/** Describes the replication state of database members. Pure. */
import type { MemberStatus, Status } from '@holdfast/engine/status';
import { warnsOfLostRows } from '@holdfast/mariadb/tables';

/** Returns the GTID and the lag, or an empty string when neither is known. */
export function replicationState({ role, gtid = '', behind }: MemberStatus): string {
  const lag = role === 'replica' && behind !== undefined ? `${behind} s behind` : '';
  return [gtid, lag].filter((words) => words !== '').join(', ');
}

/** Returns the primary's warnings about tables whose rows no other server has. */
export function unreplicatedRows(members: readonly MemberStatus[]): string[] {
  return members.find(({ role }) => role === 'primary')?.warnings?.filter(warnsOfLostRows) ?? [];
}

/**
 * Caps each healthy replica's position at the primary's, for display. The servers are sampled at different moments, so under writes a
 * replica may seem to be ahead. A position of another writer or history stays, because it may be an errant transaction.
 */
export function withAlignedPositions(members: readonly MemberStatus[]): readonly MemberStatus[] {
  const isHealthy = ({ state, problem }: MemberStatus): boolean => state === 'ready' && problem === undefined;
  const gtid = members.find((member) => member.role === 'primary' && isHealthy(member))?.gtid;
  if (gtid === undefined) return members;
  const primary = splitPosition(gtid);
  return members.map((member) => {
    const { origin, sequence } = splitPosition(member.gtid);
    return isHealthy(member) && origin === primary.origin && sequence > primary.sequence
      ? { ...member, gtid }
      : member;
  });
}

/** A GTID and a Galera position both end with the number of transactions. */
function splitPosition(position = ''): { readonly origin: string; readonly sequence: number } {
  const origin = position.replace(/\d+$/, '');
  return { origin, sequence: Number(position.slice(origin.length)) };
}

/** Replaces the members with newer knowledge. The database stays ready only if its primary does. */
export function withMembers(
  database: Status['database'],
  members: readonly MemberStatus[],
): Status['database'] {
  const primary = members.find(({ role }) => role === 'primary');
  if (database.state !== 'ready' || primary === undefined || primary.state === 'ready')
    return { ...database, members };
  const { id, state, problem = `it is ${state}` } = primary;
  return { ...database, members, state, problem: `${id}: ${problem}` };
}
