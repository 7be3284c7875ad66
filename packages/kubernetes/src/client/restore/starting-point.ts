/** Decides what a restore has to do about the App that it finds, or does not find. Pure. */
import { isEmptyStartRefusal, NOT_REPLACED_YET, NOT_RESTORED_YET } from '@holdfast/backup/status';
import { isDataLost } from '@holdfast/mariadb-ha/status';
import { ANNOTATIONS } from '../../platform/objects/names.ts';
import type { AppObject } from '../../platform/observe/kinds.ts';
import { statusOfApp } from '../app-status.ts';

/** Returns the hold with which a restore keeps the App from starting, if it has one. */
export function restoreHold({ metadata }: AppObject): string | undefined {
  const hold = metadata.annotations?.[ANNOTATIONS.hold];
  return hold === NOT_RESTORED_YET || hold === NOT_REPLACED_YET ? hold : undefined;
}

/**
 * Returns the hold with which the file is deployed before the restore. Returns undefined for an App that is in use: nothing is
 * changed there until the user has agreed.
 * @param hasVolumes whether the namespace has claims of the database
 */
export function holdToDeployWith(live: AppObject | undefined, hasVolumes: boolean): string | undefined {
  if (!hasVolumes) return NOT_RESTORED_YET;
  return live === undefined ? NOT_REPLACED_YET : restoreHold(live);
}

/** Returns whether the App has no database into which restored data could be swapped as it is. */
export function lacksDatabase(live: AppObject): boolean {
  const { problem } = statusOfApp(live).database;
  return restoreHold(live) !== undefined || isDataLost(problem) || isEmptyStartRefusal(problem);
}
