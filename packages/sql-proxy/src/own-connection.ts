/** A short connection of the proxy's own, with the account and the server of a session. */
import { CAPABILITY } from './protocol/packets.ts';
import type { Route } from './routing/route-table.ts';
import type { ServerConnection } from './server-connection.ts';
import type { SessionHost, SessionView } from './session-host.ts';

const TIMEOUT = 10_000;

/** @throws ServerError, and ServerLost */
export async function withOwnConnection<T>(
  host: SessionHost,
  { login }: Pick<SessionView, 'login'>,
  route: Route,
  work: (server: ServerConnection) => Promise<T>,
): Promise<T> {
  const server = host.connect(route);
  const timer = setTimeout(() => server.cut('the server does not respond'), TIMEOUT);
  try {
    await host.logIn(server, { ...login, capabilities: login.capabilities & ~CAPABILITY.multiStatements });
    return await work(server);
  } finally {
    clearTimeout(timer);
    server.close(true);
  }
}
