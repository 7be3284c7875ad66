/** Deletes a database that the file no longer has. */
import { createConnection } from 'mysql2/promise';
import { messageOf, OperationError, UserError } from '@holdfast/base';
import { printable } from '@holdfast/base/text';
import type { SqlAccess } from '@holdfast/client/database';
import { closeConnection, connectionOptions, errorNumber } from '@holdfast/mariadb';
import { dropDatabaseSql } from '@holdfast/mariadb/accounts';
import { isApplicationDatabase } from '@holdfast/mariadb/options';
import { databasesOf, type App } from '@holdfast/spec';

/** The procedure has refused, or there is no such database. */
const REFUSALS: ReadonlySet<number | undefined> = new Set([1644, 1008]);

/** @throws UserError */
export function requireDroppable(app: App, name: string): void {
  const found = databasesOf(app).find((one) => one.name === name);
  if (app.database?.topology === 'external')
    throw new UserError(
      'Holdfast does not manage the server with topology external, so it deletes nothing there',
    );
  if (found?.isMain === true) throw new UserError(`${name} is the main database, which cannot be dropped`);
  if (found !== undefined)
    throw new UserError(
      `${name} is still in database.additional. Remove it from the file and apply that first`,
    );
  if (!/^[\w-]{1,64}$/.test(name) || !isApplicationDatabase(name))
    throw new UserError(`${printable(name)} is no database of the application`);
}

export async function dropDatabase({ url }: SqlAccess, name: string): Promise<void> {
  const connection = await createConnection(connectionOptions(url));
  connection.on('error', () => undefined);
  try {
    await connection.query(dropDatabaseSql(name));
  } catch (error) {
    const text = `${name} was not dropped: ${messageOf(error)}`;
    throw REFUSALS.has(errorNumber(error)) ? new UserError(text) : new OperationError(text);
  } finally {
    await closeConnection(connection);
  }
}
