import { listed } from '@holdfast/base/text';
import type { Service } from '@holdfast/spec';

/**
 * Returns the warning of a rollback, without its full stop. Holdfast has no record of what a service does to its schema, so any
 * version that has run may have changed it. Pure.
 * @param replaced the services that go back, as the newer version has them
 */
export function schemaWarning(replaced: readonly Service[]): string | undefined {
  const names = replaced.filter(({ changesSchema }) => changesSchema).map(({ name }) => name);
  if (names.length === 0) return undefined;
  return (
    `The newer version of ${listed(names)} may have changed the schema (changesSchema), and a rollback does not undo that, so the old code runs on the changed schema. ` +
    'If it cannot, release a corrected version, or restore the database to a time before the release'
  );
}
