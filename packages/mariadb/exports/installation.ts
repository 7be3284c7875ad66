/** The installed MariaDB programs: their versions, and the time zone tables for a new server. */
export { installedZones } from '../src/time-zones/installed-zones.ts';
export { offsetChanges } from '../src/time-zones/offset-changes.ts';
export { timeZoneTables } from '../src/time-zones/zone-tables.ts';
export { pathForVersion, programsFor } from '../src/versions/installed-series.ts';
export {
  compareSeries,
  parseVersion,
  programVersion,
  SERIES_FOLDER,
  seriesOf,
  TESTED_SERIES,
  type ServerVersion,
} from '../src/versions/server-version.ts';
