/** Tells before users are forgotten: a stick table that is full drops those who have asked for nothing for the longest time. */

/** From this share of its size on a table is nearly full. */
const NEARLY = 0.9;

/** What to know of the services that have nearly as many users as the router can pin, from `show table`. */
export function fullPins(tables: string): string | undefined {
  const found = [...tables.matchAll(/^# table: (\S+), .*\bsize:(\d+), used:(\d+)/gm)];
  const full = found.filter(([, , size, used]) => Number(used) >= Number(size) * NEARLY);
  if (full.length === 0) return undefined;
  const counts = full.map(([, service, size, used]) => `${service}: ${used} of ${size}`);
  return `the router soon forgets where users have their sessions (${counts.join(', ')}); a shorter "idle" helps`;
}
