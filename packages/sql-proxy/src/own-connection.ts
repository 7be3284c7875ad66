/** A short connection of the proxy's own, with the account and the server of a session. */
import { CAPABILITY } from './protocol/packets.ts';
import { CannotContinue } from './proxy-errors.ts';
import type { Route } from './routing/route-table.ts';
import type { ServerConnection } from './server-connection.ts';
import type { SessionHost, SessionView } from './session-host.ts';

const TIMEOUT = 10_000;

/** @throws ServerError, and ServerLost */
export async function withOwnConnection<T>(
  host: SessionHost,
  { login }: SessionView,
  route: Route,
  work: (server: ServerConnection) => Promise<T>,
): Promise<T> {
  const [password] = host.passwords(login.user);
  if (password === undefined) throw new CannotContinue('its account no longer exists');
  const server = host.connect(route);
  const timer = setTimeout(() => server.cut('the server does not respond'), TIMEOUT);
  try {
    await server.logIn(
      { ...login, capabilities: login.capabilities & ~CAPABILITY.multiStatements },
      password,
    );
    return await work(server);
  } finally {
    clearTimeout(timer);
    server.close(true);
  }
}
