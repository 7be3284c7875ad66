/**
 * Which transactions of a server's log another server does not have. Two logs are the same up to some transaction and differ from
 * there on, so these are the end of the log. Pure.
 */
import { HEARTBEAT_TABLE } from '../accounts.ts';

export interface LoggedTransaction {
  readonly gtid: string;
  /** Where it begins in its file; bytes. */
  readonly offset: number;
  /** A row of Holdfast's own, which means nothing to the application. */
  readonly isHeartbeat: boolean;
}

export interface Comparison {
  /** The `server_id` of the server whose log it is. */
  readonly serverId: number;
  /** Of the other one: for each server that has written, its last GTID there; with commas between them. */
  readonly logged: string;
}

const HEARTBEAT = `Table_map: \`${HEARTBEAT_TABLE.replace('.', '`.`')}\``;

/** @param lines what mariadb-binlog prints of one file */
export async function* transactionsIn(
  lines: AsyncIterable<string> | Iterable<string>,
): AsyncGenerator<LoggedTransaction> {
  let offset = 0;
  let last: LoggedTransaction | undefined;
  for await (const line of lines) {
    const { at, gtid, isHeartbeat } = partsOf(line);
    if (at !== undefined) offset = Number(at);
    if (gtid !== undefined) {
      if (last !== undefined) yield last;
      last = { gtid, offset, isHeartbeat: false };
    } else if (last !== undefined && isHeartbeat) last = { ...last, isHeartbeat };
  }
  if (last !== undefined) yield last;
}

/** Each event has a line with its offset, and then one with its kind. */
function partsOf(line: string): { at: string | undefined; gtid: string | undefined; isHeartbeat: boolean } {
  const [, event = ''] = /^#\d{6} [^\t]* end_log_pos [^\t]*\t(.*)/.exec(line) ?? [];
  return {
    at: /^# at (\d+)$/.exec(line)?.[1],
    gtid: /^GTID (\d+-\d+-\d+)/.exec(event)?.[1],
    isHeartbeat: event.startsWith(HEARTBEAT),
  };
}

/**
 * Whether the other server lacks it. One whose data is a copy knows no writer from before that: what came from such a writer is
 * taken for shared, and what this server wrote itself is not.
 */
export function isUnshared(gtid: string, { serverId, logged }: Comparison): boolean {
  const [domain, writer, sequence] = gtid.split('-');
  const known = logged.split(',').filter((one) => one.startsWith(`${domain ?? ''}-${writer ?? ''}-`));
  if (known.length === 0) return Number(writer) === serverId;
  return known.every((one) => Number(one.split('-')[2]) < Number(sequence));
}

/** The end of one file of the log. */
export interface UnsharedEnd {
  readonly first: LoggedTransaction | undefined;
  /** Without heartbeats. */
  readonly count: number;
  /** Nothing in the file is shared, so the end may begin in an earlier one. */
  readonly isWhole: boolean;
}

export async function unsharedEnd(
  transactions: AsyncIterable<LoggedTransaction>,
  comparison: Comparison,
): Promise<UnsharedEnd> {
  let end: UnsharedEnd = { first: undefined, count: 0, isWhole: true };
  for await (const one of transactions)
    end = isUnshared(one.gtid, comparison)
      ? { ...end, first: end.first ?? one, count: end.count + Number(!one.isHeartbeat) }
      : { first: undefined, count: 0, isWhole: false };
  return end;
}
