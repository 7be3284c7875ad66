import { UserError } from '@holdfast/base';

/**
 * Rejects a change of `database.name`. The data stays under its original name, so a new name would show an empty
 * database.
 * @param kept the original name, or undefined if there is no data yet
 * @throws UserError
 */
export function requireSameName(kept: string | undefined, configured: string): void {
  if (kept === undefined || kept === configured) return;
  throw new UserError(
    `database.name: the data here is in the database "${kept}", and the file asks for "${configured}" ` +
      `(without database.name it is the application's name). Set database.name: ${kept} to keep using it.`,
  );
}
