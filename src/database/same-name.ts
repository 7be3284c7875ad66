import { UserError } from '../base/errors.ts';

/**
 * The data is in a database of the name that it was made under: another name would show an empty one.
 * @param kept undefined while there is no data. @throws UserError
 */
export function requireSameName(kept: string | undefined, wanted: string): void {
  if (kept === undefined || kept === wanted) return;
  throw new UserError(
    `database.name: the data here is in the database "${kept}", and the file asks for "${wanted}" ` +
      `(without database.name it is the application's name). Write database.name: ${kept} to keep working on it.`,
  );
}
