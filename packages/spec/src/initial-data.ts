import type { App } from './model.ts';

/** Returns the files of `database.initialData`, relative to holdfast.yaml. */
export function initialDataOf({ database }: Pick<App, 'database'>): readonly string[] {
  return database === undefined || database.topology === 'external' ? [] : (database.initialData ?? []);
}
