/**
 * Holdfast's database image has several MariaDB series, and the data decides which one runs. So a database keeps its series wherever
 * its data comes from: a kept volume, a clone or an archive. Elsewhere there is one MariaDB, and these functions change nothing.
 */
import { existsSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { UserError } from '@holdfast/base';
import { listed } from '@holdfast/base/text';
import { compareSeries, SERIES_FOLDER, seriesOf, type ServerVersion } from './server-version.ts';

/**
 * Returns the series for data that `used` has written, or undefined for the default: for new data, and for data whose series is not
 * installed, which `checkSeries` then refuses. Pure.
 * @throws UserError if `upgradeTo` asks for a series that is not installed
 */
export function chooseSeries(
  installed: readonly string[],
  used: ServerVersion | undefined,
  upgradeTo: string | undefined,
): string | undefined {
  if (installed.length === 0) return undefined;
  if (upgradeTo === undefined || (used !== undefined && compareSeries(used, upgradeTo) >= 0))
    return installed.find((series) => used !== undefined && series === seriesOf(used));
  if (installed.includes(upgradeTo)) return upgradeTo;
  throw new UserError(
    `database.upgradeTo is "${upgradeTo}", but the database's image has MariaDB ${listed(installed)}. ` +
      'Name one of those, or set database.image to an image that has it',
  );
}

export function programsFor(used: ServerVersion | undefined, upgradeTo?: string): string | undefined {
  const series = chooseSeries(existsSync(SERIES_FOLDER) ? readdirSync(SERIES_FOLDER) : [], used, upgradeTo);
  return series && join(SERIES_FOLDER, series, 'bin');
}

/** Returns a search path that begins with the programs for a version. @throws the errors of `chooseSeries` */
export function pathForVersion(
  searchPath: string,
  used: ServerVersion | undefined,
  upgradeTo?: string,
): string {
  const programs = programsFor(used, upgradeTo);
  return programs === undefined ? searchPath : `${programs}${delimiter}${searchPath}`;
}
