/** Makes a connection that a client has left like a new one. */
import { TRACK } from './moving/restore-state.ts';
import type { Login, PasswordHashes } from './protocol/handshake.ts';
import { CAPABILITY } from './protocol/packets.ts';
import type { ServerConnection } from './server-connection.ts';

/** A change of the user keeps `FOUND_ROWS()` and the count of warnings. This subquery replaces both. */
const FORGET_RESULTS = 'sql_notes = IFNULL((SELECT 1 FROM (SELECT 1) a LIMIT 0), @@sql_notes)';
const OF_CAPABILITIES = [
  [CAPABILITY.ignoreSpace, "sql_mode = CONCAT_WS(',', NULLIF(@@sql_mode, ''), 'IGNORE_SPACE')"],
  [CAPABILITY.interactive, 'wait_timeout = @@interactive_timeout'],
] as const;

/** Whoever changes `init_connect` closes the connections, so each is asked only once. */
const initStatements = new WeakMap<ServerConnection, string>();

/**
 * The server clears the session itself, in a change of the user to the same one, and checks the password and the privileges again. It does
 * not repeat what it does for a login's capabilities, nor `init_connect`.
 * @returns the payload of the server's OK packet
 * @throws ServerError, and ServerLost
 */
export async function clearConnection(
  server: ServerConnection,
  login: Login,
  password: PasswordHashes,
): Promise<Buffer> {
  const ok = await server.logIn(login, password);
  const init =
    initStatements.get(server) ??
    (await server.row('SELECT CAST(@@init_connect AS BINARY) LIMIT 1'))[0] ??
    '';
  initStatements.set(server, init);
  const own = OF_CAPABILITIES.filter(([capability]) => (login.capabilities & capability) !== 0).map(
    ([, sql]) => sql,
  );
  if (init !== '') await server.query(init);
  server.defer([TRACK, ...own, FORGET_RESULTS].join(', '), (error) => server.cut(error.message));
  return ok;
}
