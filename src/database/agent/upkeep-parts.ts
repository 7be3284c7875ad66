import type { SeveralServers } from '../../app/several-servers.ts';
import type { ServerSession } from '../replication/server-session.ts';

/** What an agent gives to the background tasks that look after its member's server. */
export interface UpkeepParts {
  /** The server's own folder. */
  readonly folder: string;
  /** Connects as the administrator. Rejects while no server runs. */
  readonly connect: () => Promise<ServerSession>;
  readonly topology: () => SeveralServers;
  readonly log: (line: string) => void;
}
