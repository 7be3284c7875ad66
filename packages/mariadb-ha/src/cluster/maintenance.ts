import type { SeveralServers } from '../../../mariadb/src/several-servers.ts';
import type { Log } from '../../../base/src/log.ts';
import type { ServerSession } from '../../../mariadb/src/server/server-session.ts';

/** The dependencies of the background tasks that maintain a member's server. */
export interface MaintenanceDependencies {
  /** The server's own folder. */
  readonly folder: string;
  /** Connects as the administrator. Rejects while no server runs. */
  readonly connect: () => Promise<ServerSession>;
  readonly topology: () => SeveralServers;
  readonly log: Log;
}
