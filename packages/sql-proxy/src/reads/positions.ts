/** Compares replication positions, which are lists of GTIDs such as `0-2-417,1-1-9`. Pure. */

export function isPosition(text: string): boolean {
  return /^(?:\d+-\d+-\d+(?:,\d+-\d+-\d+)*)?$/.test(text);
}

/**
 * Returns whether a server that has applied one position has everything up to the other. The writer must be the same in each domain:
 * after a failover, a replica may have transactions of the former primary under the sequence numbers of the new one's.
 */
export function includesPosition(applied: string, wanted: string): boolean {
  const reached = new Map(gtidsOf(applied));
  return gtidsOf(wanted).every(([writer, sequence]) => (reached.get(writer) ?? -1n) >= sequence);
}

function gtidsOf(position: string): [domainAndWriter: string, sequence: bigint][] {
  return position
    .split(',')
    .filter(Boolean)
    .map((gtid) => {
      const at = gtid.lastIndexOf('-');
      return [gtid.slice(0, at), BigInt(gtid.slice(at + 1))];
    });
}
