/**
 * Throttles a backfill so that replicas keep up. A primary does not know an asynchronous replica's position, so the
 * replicas are queried, and no clocks are compared. Once a second the primary's position is read, and the backfill
 * pauses until every replica has applied it (https://mariadb.com/kb/en/master_gtid_wait/).
 */

import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { hostAndPort } from '@holdfast/base/network';
import { connectionOptions, parseConnectionUrl } from '@holdfast/mariadb';
import { reasonOf } from '../connection/connect.ts';

/** The minimum interval between checks, in ms. Replicas lag by at most this much of the backfill. */
const checkEveryMs = 1_000;
/** How long one check waits for a replica, in seconds. */
const waitSeconds = 1;
const connectTimeoutMs = 3_000;

interface Replica {
  readonly url: string;
  /** The host and port, for messages. */
  readonly name: string;
  connection?: Connection | undefined;
}

export class ReplicaThrottle implements Disposable {
  readonly #primary: Connection;
  readonly #replicas: readonly Replica[];
  #checkedAt = -Infinity;
  /** The position that not all replicas have applied yet. */
  #awaited: string | undefined;

  /** @param urls the replicas' URLs, with any of their accounts */
  constructor(primary: Connection, urls: readonly string[]) {
    this.#primary = primary;
    this.#replicas = urls.map((url) => ({ url, name: nameOf(url) }));
  }

  /** Returns the reason to wait, or undefined if there is none. An unreachable replica is a reason. */
  async obstacle(): Promise<string | undefined> {
    if (this.#replicas.length === 0) return undefined;
    if (this.#awaited === undefined && performance.now() - this.#checkedAt < checkEveryMs) return undefined;
    this.#awaited ??= await positionOf(this.#primary);
    for (const replica of this.#replicas) {
      const reason = await obstacleAt(replica, this.#awaited);
      if (reason !== undefined) return reason;
    }
    this.#awaited = undefined;
    this.#checkedAt = performance.now();
    return undefined;
  }

  [Symbol.dispose](): void {
    for (const replica of this.#replicas) forget(replica);
  }
}

function nameOf(url: string): string {
  const { host, port } = parseConnectionUrl(url);
  return hostAndPort(host, port);
}

/** Returns the primary's binary log position, which is empty if it has no binary log. */
async function positionOf(primary: Connection): Promise<string> {
  const [[found]] = await primary.query<RowDataPacket[]>('SELECT @@GLOBAL.gtid_binlog_pos AS position');
  return String(found?.['position'] ?? '');
}

async function obstacleAt(replica: Replica, position: string): Promise<string | undefined> {
  try {
    replica.connection ??= await connectTo(replica.url);
    const connection = replica.connection;
    const [[found]] = await connection.query<RowDataPacket[]>('SELECT MASTER_GTID_WAIT(?, ?) AS missed', [
      position,
      waitSeconds,
    ]);
    return Number(found?.['missed']) === 0 ? undefined : `the replica ${replica.name} is behind`;
  } catch (error) {
    forget(replica);
    return `the replica ${replica.name} can't be queried: ${reasonOf(error)}`;
  }
}

async function connectTo(url: string): Promise<Connection> {
  const connection = await createConnection({ ...connectionOptions(url), connectTimeout: connectTimeoutMs });
  // A lost connection also fails the next query, which handles it.
  connection.on('error', () => undefined);
  return connection;
}

function forget(replica: Replica): void {
  replica.connection?.destroy();
  replica.connection = undefined;
}
