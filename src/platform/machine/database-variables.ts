/** The variables by which a process finds the database: the URL, and its parts for programs that want those. Pure. */
import { defined } from '../../base/defined.ts';
import { parseConnectionUrl } from '../../database/connection-url.ts';

/** The parts alone. A file may set variables of these names to something else. */
export function databaseParts(url: string | undefined): Record<string, string> {
  if (url === undefined) return {};
  const { host, port, user, password, database } = parseConnectionUrl(url);
  return {
    DATABASE_HOST: host,
    DATABASE_PORT: String(port),
    DATABASE_USER: user,
    DATABASE_PASSWORD: password,
    ...defined({ DATABASE_NAME: database }),
  };
}
