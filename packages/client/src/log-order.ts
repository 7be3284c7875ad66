/** Merges the logs of several sources by time. Pure. */
import type { LogLine } from './app-client.ts';

/** As the `about` of a query, it selects the whole application and its controller. */
export const WITH_CONTROLLER = '*';

export interface TimedLine extends LogLine {
  /** In ms since the epoch. */
  readonly at: number;
}

/** The lines of each source keep their order, even where its clock went back. */
export function inTimeOrder(sources: readonly (readonly TimedLine[])[]): LogLine[] {
  return sources
    .flatMap((lines) => {
      let latest = -Infinity;
      return lines.map((line) => {
        latest = Math.max(latest, line.at);
        return { ...line, at: latest };
      });
    })
    .toSorted((a, b) => a.at - b.at)
    .map(({ id, text }) => ({ id, text }));
}

/** RFC 3339, or MariaDB's local time, whose hour may be padded with a space. */
const TIME = /(\d{4}-\d\d-\d\d)[T ] ?(\d\d?)(:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)?)/;
/** A time further into a line is more likely its subject than its date. */
const TIME_WITHIN = 60;

/**
 * Dates the lines of a file, which records no times, by their own text. One without a time belongs to the line before it.
 * @param modified when the file was last written, which dates a log that has no times at all
 */
export function timedByText(lines: readonly LogLine[], modified: number): TimedLine[] {
  const times = lines.map(({ text }) => {
    const [, day, hour = '', rest] = TIME.exec(text.slice(0, TIME_WITHIN)) ?? [];
    const at = Date.parse(`${day}T${hour.padStart(2, '0')}${rest}`);
    return Number.isNaN(at) ? undefined : Math.min(at, modified);
  });
  let last = times.find((at) => at !== undefined) ?? modified;
  return lines.map((line, index) => {
    last = times[index] ?? last;
    return { ...line, at: last };
  });
}
