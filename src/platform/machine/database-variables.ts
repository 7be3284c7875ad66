/** Splits `DATABASE_URL` into separate variables for programs that expect them. Pure. */
import { defined } from '../../base/defined.ts';
import { parseConnectionUrl } from '../../database/connection-url.ts';

/** Returns the parts without the URL itself. The file's `env` may override them. */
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
