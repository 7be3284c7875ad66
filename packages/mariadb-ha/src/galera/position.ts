/**
 * A Galera position is a cluster UUID and a sequence number. Positions from different clusters cannot be compared.
 * Pure.
 */

export interface GaleraPosition {
  readonly uuid: string;
  readonly seqno: number;
}

/** Parses `UUID:SEQNO`. Returns undefined for data that belongs to no cluster. */
export function parsePosition(text: string | null | undefined): GaleraPosition | undefined {
  const found = /([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}):(\d+)/.exec(text ?? '');
  const [, uuid = '', seqno = ''] = found ?? [];
  return found === null || /^[0-]+$/.test(uuid) ? undefined : { uuid, seqno: Number(seqno) };
}

export function positionText({ uuid, seqno }: GaleraPosition): string {
  return `${uuid}:${seqno}`;
}

/** Extracts the position from the output of `mariadbd --wsrep-recover`. */
export function recoveredPosition(said: string): GaleraPosition | undefined {
  return parsePosition(/Recovered position:(.*)/.exec(said)?.[1]);
}

/**
 * Returns the content of `grastate.dat`. The position itself goes into the option file, and Galera uses it only if the
 * UUIDs match.
 * @param mayBegin sets `safe_to_bootstrap`, without which the server refuses to bootstrap after a crash
 */
export function savedState({ uuid }: GaleraPosition, mayBegin: boolean): string {
  return `# GALERA saved state
version: 2.1
uuid:    ${uuid}
seqno:   -1
safe_to_bootstrap: ${mayBegin ? 1 : 0}
`;
}
