/** Projects the requests to a store, which its vendor bills, onto a month. Pure. */
import { BUSY_INTERVAL } from './next-entry.ts';

const MONTH_MS = 30 * 86_400_000;
/** Until then, the requests that open the archive would dominate. */
const MEASURED_AFTER_MS = 600_000;

/** Returns undefined for a folder, and while there is too little to go by. */
export function perMonth(requests: number | undefined, elapsed: number): number | undefined {
  return requests === undefined || elapsed < MEASURED_AFTER_MS
    ? undefined
    : Math.round((requests * MONTH_MS) / elapsed);
}

export function describeRequests(measured: number | undefined, interval: number = BUSY_INTERVAL): string {
  const rounded = (count: number): string => count.toLocaleString('en-US', { maximumSignificantDigits: 2 });
  const steady = rounded(MONTH_MS / interval);
  return measured === undefined
    ? `${steady} a month under steady writes (backup.interval)`
    : `${rounded(measured)} a month at the rate so far, and ${steady} under steady writes (backup.interval)`;
}
