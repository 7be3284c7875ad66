/** Parses MariaDB GTIDs such as `0-1-4711`. All members write in domain 0. Pure. */

/** Returns the sequence number. With one primary at a time, it orders positions. */
export function sequenceOf(gtid: string | null | undefined): number {
  const found = /(?:^|,)0-\d+-(\d+)/.exec(gtid ?? '');
  return found === null ? 0 : Number(found[1]);
}

/** Returns the `server_id` of the member that wrote the transaction, or 0 if there is none. */
export function writerOf(gtid: string | null | undefined): number {
  return Number(/(?:^|,)0-(\d+)-\d+/.exec(gtid ?? '')?.[1] ?? 0);
}
