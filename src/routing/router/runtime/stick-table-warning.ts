/** Warns before sticky sessions are evicted. A full stick table drops the entries that have been idle the longest. */

/** The fill ratio from which a table counts as nearly full. */
const NEARLY = 0.9;

/** Returns a warning about the services whose stick tables are nearly full, from the output of `show table`. */
export function stickTableWarning(tables: string): string | undefined {
  const found = [...tables.matchAll(/^# table: (\S+), .*\bsize:(\d+), used:(\d+)/gm)];
  const full = found.filter(([, , size, used]) => Number(used) >= Number(size) * NEARLY);
  if (full.length === 0) return undefined;
  const counts = full.map(([, service, size, used]) => `${service}: ${used} of ${size}`);
  return `the router's stick table is nearly full, so it will soon drop sticky sessions (${counts.join(', ')}); a shorter "idle" helps`;
}
