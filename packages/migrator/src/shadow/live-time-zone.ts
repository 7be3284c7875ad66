/**
 * Detects the live server's time zone, which affects DDL such as a partition by UNIX_TIMESTAMP('2024-01-01'). The
 * server reports only an abbreviation (CET), so the zone is inferred from how it converts some sample times.
 */

import type { Connection, RowDataPacket } from 'mysql2/promise';

/** Summer and winter dates, and dates on which only some regions have daylight saving time. */
export const sampleTimes = [
  '1975-07-01',
  '1990-01-15',
  '2003-07-01',
  '2012-03-20',
  '2019-10-31',
  '2024-01-15',
  '2024-07-15',
].map((day) => `${day} 12:00:00`);

/** Returns a zone name that this process knows, such as Europe/Berlin. */
export async function readTimeZone(connection: Connection): Promise<string> {
  const times = sampleTimes.map((time) => `UNIX_TIMESTAMP('${time}')`).join(', ');
  const [rows] = await connection.query<RowDataPacket[][]>({
    sql: `SET STATEMENT time_zone = 'SYSTEM' FOR SELECT ${times}`,
    rowsAsArray: true,
  });
  return zoneOf((rows[0] ?? []).map(Number));
}

/** Returns whether the server's time zone tables are filled. */
export async function namesTimeZones(connection: Connection): Promise<boolean> {
  const [[found]] = await connection.query<RowDataPacket[]>(
    "SELECT CONVERT_TZ('2000-01-01', '+00:00', 'Europe/Berlin') IS NOT NULL AS isKnown",
  );
  return Number(found?.['isKnown']) === 1;
}

/** Returns the first time zone in which the sample times equal these Unix timestamps, or UTC if there is none. */
export function zoneOf(seconds: readonly number[]): string {
  // Most servers use UTC, and loading the time zones takes 15 ms.
  if (sampleTimes.every((time, index) => Date.parse(`${time}Z`) === 1_000 * (seconds[index] ?? 0)))
    return 'UTC';
  const isRight = (timeZone: string): boolean => {
    const format = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
    return sampleTimes.every((time, index) => format.format(1_000 * (seconds[index] ?? 0)) === time);
  };
  return Intl.supportedValuesOf('timeZone').find(isRight) ?? 'UTC';
}
