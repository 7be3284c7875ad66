/** Positions in MariaDB's global transaction ids, `0-1-4711`: all members write in domain 0. Pure. */

/** How many transactions there have been: with one primary at a time that orders positions. */
export function sequenceOf(gtid: string | null | undefined): number {
  const found = /(?:^|,)0-\d+-(\d+)/.exec(gtid ?? '');
  return found === null ? 0 : Number(found[1]);
}

/** The `server_id` of the member that wrote the transaction; 0 when there is none. */
export function writerOf(gtid: string | null | undefined): number {
  return Number(/(?:^|,)0-(\d+)-\d+/.exec(gtid ?? '')?.[1] ?? 0);
}
