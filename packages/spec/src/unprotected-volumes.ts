/** Tells the user of volumes that no backup has, because the application has none. Pure. */
import { listed } from '@holdfast/base/text';
import type { App } from './model.ts';

/** Returns undefined if there are none. One with `backup: false` is left out on purpose. */
export function volumesWithoutBackup({ backup, volumes = [] }: App): string[] | undefined {
  const names = backup === undefined ? volumes.filter((one) => one.backup).map(({ name }) => name) : [];
  return names.length === 0 ? undefined : names;
}

export function describeUnprotected(names: readonly string[], hasManagedDatabase: boolean): string {
  const found = `the files in the volume${names.length > 1 ? 's' : ''} ${listed(names)} are not backed up`;
  return hasManagedDatabase
    ? `${found} either`
    : `${found}, which needs a managed database. To copy them: holdfast volume export ${names[0]} ../${names[0]}-copy`;
}
