import type { Log } from '@holdfast/base';
import type { ServerSession } from '@holdfast/mariadb';
import type { SeveralServers } from '@holdfast/mariadb/options';

/** The dependencies of the background tasks that maintain a member's server. */
export interface TaskDependencies {
  /** The server's own folder. */
  readonly folder: string;
  /** Connects as the administrator. Rejects while no server runs. */
  readonly connect: () => Promise<ServerSession>;
  readonly topology: () => SeveralServers;
  readonly log: Log;
}
