/**
 * Finds errant transactions: those in one server's binary log that another server lacks. Two logs are identical up to
 * some transaction and differ from there on, so the errant ones form the tail of the log. Pure.
 */
import { HEARTBEAT_TABLE } from './heartbeat-table.ts';

export interface LoggedTransaction {
  readonly gtid: string;
  /** The byte offset at which it starts in its file. */
  readonly offset: number;
  /** It is one of Holdfast's heartbeats, which mean nothing to the application. */
  readonly isHeartbeat: boolean;
}

export interface GtidComparison {
  /** The `server_id` of the server whose log is examined. */
  readonly serverId: number;
  /** The other server's GTID state: the last GTID of each writer, separated by commas. */
  readonly logged: string;
}

const HEARTBEAT = `Table_map: \`${HEARTBEAT_TABLE.replace('.', '`.`')}\``;

/** @param lines the output of mariadb-binlog for one file */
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

/** Each event has a line with its offset, followed by a line with its type. */
function partsOf(line: string): { at: string | undefined; gtid: string | undefined; isHeartbeat: boolean } {
  const [, event = ''] = /^#\d{6} [^\t]* end_log_pos [^\t]*\t(.*)/.exec(line) ?? [];
  return {
    at: /^# at (\d+)$/.exec(line)?.[1],
    gtid: /^GTID (\d+-\d+-\d+)/.exec(event)?.[1],
    isHeartbeat: event.startsWith(HEARTBEAT),
  };
}

/**
 * Returns whether the other server lacks this transaction. A clone knows no writers from before it was taken, so a
 * transaction from an unknown writer counts as shared, unless this server wrote it.
 */
export function isErrant(gtid: string, { serverId, logged }: GtidComparison): boolean {
  const [domain, writer, sequence] = gtid.split('-');
  const known = logged.split(',').filter((one) => one.startsWith(`${domain ?? ''}-${writer ?? ''}-`));
  if (known.length === 0) return Number(writer) === serverId;
  return known.every((one) => Number(one.split('-')[2]) < Number(sequence));
}

/** The errant tail of one binary log file. */
export interface ErrantTail {
  readonly first: LoggedTransaction | undefined;
  /** The number of errant transactions, not counting heartbeats. */
  readonly count: number;
  /** The file has no shared transaction, so the tail may begin in an earlier file. */
  readonly isWhole: boolean;
}

export async function errantTail(
  transactions: AsyncIterable<LoggedTransaction>,
  comparison: GtidComparison,
): Promise<ErrantTail> {
  let end: ErrantTail = { first: undefined, count: 0, isWhole: true };
  for await (const one of transactions)
    end = isErrant(one.gtid, comparison)
      ? { ...end, first: end.first ?? one, count: end.count + Number(!one.isHeartbeat) }
      : { first: undefined, count: 0, isWhole: false };
  return end;
}
