/** Compares the settings of two servers that change what an application's statements do. */
import { printable } from '@holdfast/base/text';
import type { Queryable } from '@holdfast/mariadb/compare';

export interface ServerSettings {
  /** As the server names it, such as `+09:30`, `Europe/Berlin` or the system's `CET`. */
  readonly zone: string;
  /** The zone's offsets from UTC in seconds: now, in January and in July. Names differ between servers with the same time. */
  readonly offsets: readonly number[];
  readonly modes: readonly string[];
}

export interface SettingDifference {
  readonly text: string;
  /** The line for `database.settings`. */
  readonly line: string;
}

const offsetAt = (time: string): string =>
  `TIMESTAMPDIFF(SECOND, ${time}, CONVERT_TZ(${time}, '+00:00', @@global.time_zone))`;
const QUERY = `SELECT IF(@@global.time_zone = 'SYSTEM', @@system_time_zone, @@global.time_zone) AS zone, @@global.sql_mode AS modes,
  ${offsetAt('UTC_TIMESTAMP()')} AS present, ${offsetAt('MAKEDATE(YEAR(NOW()), 15)')} AS january, ${offsetAt('MAKEDATE(YEAR(NOW()), 196)')} AS july`;

export async function readSettings(server: Queryable): Promise<ServerSettings> {
  const [{ zone, modes, present, january, july } = {}] = await server.rows(QUERY);
  return {
    zone: String(zone),
    offsets: [present, january, july].map(Number),
    modes: String(modes).split(',').filter(Boolean),
  };
}

/** The first concerns only GRANT, the second follows the topology, and MariaDB lacks the third, because it always truncates. */
const WITHOUT_EFFECT: ReadonlySet<string> = new Set([
  'NO_AUTO_CREATE_USER',
  'NO_ENGINE_SUBSTITUTION',
  'TIME_TRUNCATE_FRACTIONAL',
]);

/** MySQL's default. MariaDB's own default rejects nothing that it accepts. */
const MYSQL_DEFAULT =
  'ERROR_FOR_DIVISION_BY_ZERO,NO_ZERO_DATE,NO_ZERO_IN_DATE,ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES';
const MARIADB_DEFAULT = 'ERROR_FOR_DIVISION_BY_ZERO,STRICT_TRANS_TABLES';

/** Pure. */
export function differingSettings(source: ServerSettings, own: ServerSettings): SettingDifference[] {
  const differences: SettingDifference[] = [];
  if (source.offsets.join() !== own.offsets.join())
    differences.push({
      text: `the source has the time zone ${printable(source.zone)} and this server ${printable(own.zone)}, so NOW() would not continue the stored times`,
      line: zoneLine(source),
    });
  const [theirs, ours] = [source, own].map(({ modes }) =>
    modes
      .filter((mode) => !WITHOUT_EFFECT.has(mode))
      .toSorted()
      .join(),
  );
  if (theirs !== ours && !(theirs === MYSQL_DEFAULT && ours === MARIADB_DEFAULT))
    differences.push({
      text: `the source has the sql_mode '${printable(theirs ?? '')}' and this server '${ours}', so statements may fail or store other values`,
      line: `sql_mode: '${printable(theirs ?? '')}'`,
    });
  return differences;
}

/** An offset cannot stand for a zone with summer time, and the system's abbreviation is not the name of one. */
function zoneLine({ zone, offsets }: ServerSettings): string {
  const [offset = 0] = offsets;
  if (offsets.every((one) => one === offset))
    return `time_zone: '${offset < 0 ? '-' : '+'}${new Date(Math.abs(offset) * 1_000).toISOString().slice(11, 16)}'`;
  return `time_zone: ${/^[\w/+-]+\/[\w+-]+$/.test(zone) ? zone : "AREA/CITY # the source's zone, such as Europe/Berlin"}`;
}

export function settingsAdvice(differences: readonly SettingDifference[]): string {
  return [
    `${differences.map(({ text }) => text).join('.\nAlso, ')}.`,
    'Nothing was imported. Add this to holdfast.yaml and apply it, or set it on an external server, and import again:',
    '  database:',
    '    settings:',
    ...differences.map(({ line }) => `      ${line}`),
    "To keep this server's settings instead, add --keep-settings",
  ].join('\n');
}
