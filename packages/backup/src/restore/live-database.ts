/** Reaches one of the live databases with its migrator's account. */
import { UserError } from '@holdfast/base';
import { timeText } from '@holdfast/base/text';
import { connectionUrl, listDatabases, parseConnectionUrl, type ServerSession } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import type { Work } from './work.ts';

/** The backup process knows only the main database's migrator, so the command sends the login of another. */
export interface DatabaseLogin {
  readonly database: string;
  readonly user: string;
  readonly password: string;
}

export async function liveUrl(login: DatabaseLogin | undefined, { installation }: Work): Promise<string> {
  const url = await installation.migratorUrl();
  return login === undefined ? url : connectionUrl({ ...parseConnectionUrl(url), ...login });
}

/** Makes a database the default of a restored server's session. @throws UserError if it did not exist at that time */
export async function useRestored(
  session: ServerSession,
  database: string,
  time: number,
  work: Work,
): Promise<void> {
  if (!(await listDatabases(session, work.installation.settings.database)).includes(database))
    throw new UserError(`there was no database ${database} at ${timeText(time)}`);
  await session.run(`USE ${quotedName(database)}`);
}
