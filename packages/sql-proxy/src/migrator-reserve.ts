/**
 * A service with `changesSchema` logs in as the migrator, so that its routines and views have the same definer as those of a migration. The
 * server cannot tell the two apart, so the proxy keeps such a service from taking the account's last connections.
 */
import { ServerError } from './protocol/packets.ts';
import type { ServerConnection } from './server-connection.ts';

/** An account sees its own connections. */
const USE = 'SELECT @@SESSION.max_user_connections, COUNT(*) FROM information_schema.PROCESSLIST LIMIT 1';
/** This part of the account's connections stays free for migrations, the ledger and shells, up to this many. */
const RESERVE = { share: 1 / 8, most: 20 } as const;
/** A leak has many sessions in one proxy, so with this few nothing is asked. */
const ALWAYS_ALLOWED = 4;
/** A proxy may take this part of the free connections without asking again, for this many ms. Other pods do the same. */
const ALLOWANCE = { share: 1 / 16, ms: 1_000 } as const;

export class MigratorReserve {
  #allowed = { sessions: 0, until: 0 };

  /**
   * @param sessions how many the proxy has, including the one that has just logged in to `server`
   * @throws ServerError if that has taken a reserved connection
   */
  async check(server: ServerConnection, sessions: number, now: number): Promise<void> {
    if (sessions <= Math.max(ALWAYS_ALLOWED, now < this.#allowed.until ? this.#allowed.sessions : 0)) return;
    const [limit = 0, used = 0] = (await server.row(USE)).map(Number);
    const free =
      limit === 0 ? Infinity : limit - Math.min(Math.ceil(limit * RESERVE.share), RESERVE.most) - used;
    if (free < 0)
      throw new ServerError(
        1226,
        '42000',
        "The service has exceeded the 'max_user_connections' resource. See: holdfast status",
      );
    this.#allowed = { sessions: sessions + free * ALLOWANCE.share, until: now + ALLOWANCE.ms };
  }
}
