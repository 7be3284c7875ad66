/** Shows and ends what the database does now, and ranks its statements over time. */
import { defined, messageOf, OperationError, UserError } from '@holdfast/base';
import type { KillOutcome, ServerActivity, ServerConnection } from '@holdfast/mariadb/activity';
import { hasSqlProxy, type App, type ManagedDatabase } from '@holdfast/spec';
import type { QueryRanking, RankingRequest } from '@holdfast/sql-proxy/statistics';

/** The platform's part. `PlatformAccess.activity` returns it. */
export interface ActivityAccess {
  /** @throws UserError if Holdfast runs no database for the application */
  servers(): Promise<readonly ActiveServer[]>;
  /** Returns a function that names the instance behind a server's connection. */
  instances(): Promise<
    (
      client: Pick<ServerConnection, 'connection' | 'host'> & { readonly server: string },
    ) => string | undefined
  >;
  queries(request: RankingRequest): Promise<QueryRanking>;
}

/** @throws UserError unless Holdfast runs the application's database */
export function managedDatabase({ database }: App): ManagedDatabase {
  if (database === undefined || database.topology === 'external')
    throw new UserError('this application has no database that Holdfast runs');
  return database;
}

/** @throws UserError if the file turns the statistics off */
export function requireStatistics(app: App): void {
  if (managedDatabase(app).queryStatistics === false)
    throw new UserError(
      'no statements are recorded; remove database.queryStatistics: false from holdfast.yaml',
    );
  if (!app.services.some((service) => hasSqlProxy(app, service)))
    throw new UserError(
      'no statements are recorded, because no service connects through the SQL proxy (databaseProxy)',
    );
}

export interface ActiveServer extends ServerActivity {
  readonly id: string;
  readonly isPrimary: boolean;
}

export interface TopConnection extends Omit<ServerConnection, 'waitsFor' | 'host'> {
  /** What `database kill` takes: the number, after the server's name if there are several. A transaction without a connection has `detached-N`. */
  readonly id: string;
  readonly server: string;
  readonly instance?: string;
  readonly waitsFor?: { readonly lock: string; readonly holders: readonly string[] };
  /** The connections that wait for it directly. */
  readonly blocks: readonly string[];
  /** How many wait for it, directly or behind those. */
  readonly blocksInAll: number;
}

export interface Top {
  /** Those that block others come first, then those that wait, and then the oldest. */
  readonly connections: readonly TopConnection[];
  /** The servers that could not be asked. */
  readonly unreachable: readonly { readonly server: string; readonly reason: string }[];
}

/** @throws OperationError if no server responds */
export async function topOf(access: ActivityAccess): Promise<Top> {
  const servers = await access.servers();
  const unreachable: Top['unreachable'][number][] = [];
  const listed = await Promise.all(
    servers.map(async (server) => ({
      server: server.id,
      found: await server.connections().catch((error: unknown) => {
        unreachable.push({ server: server.id, reason: messageOf(error) });
        return [];
      }),
    })),
  );
  if (unreachable.length === servers.length)
    throw new OperationError(
      `no database server responds (${unreachable[0]?.reason}); see: holdfast database status`,
    );
  const instanceAt = listed.some(({ found }) => found.length > 0) ? await access.instances() : undefined;
  const connections = listed.flatMap(({ server, found }) => {
    const idOf = (connection: number): string =>
      `${servers.length > 1 ? `${server}/` : ''}${connection < 0 ? `detached${connection}` : connection}`;
    const blocked = new Map<number, number[]>();
    for (const { connection, waitsFor } of found)
      for (const holder of waitsFor?.holders ?? []) {
        const waiters = blocked.get(holder) ?? [];
        waiters.push(connection);
        blocked.set(holder, waiters);
      }
    return found.map(({ host, waitsFor, ...one }): TopConnection => ({
      id: idOf(one.connection),
      server,
      ...one,
      ...defined({
        instance: instanceAt?.({ server, connection: one.connection, host }),
        waitsFor: waitsFor && { ...waitsFor, holders: waitsFor.holders.map(idOf) },
      }),
      blocks: (blocked.get(one.connection) ?? []).map(idOf),
      blocksInAll: countBehind(one.connection, blocked),
    }));
  });
  return {
    connections: connections.toSorted((a, b) => rankOf(a) - rankOf(b) || ageOf(b) - ageOf(a)),
    unreachable,
  };
}

/** @param blocked the direct waiters of each connection, which may form a cycle */
function countBehind(holder: number, blocked: ReadonlyMap<number, readonly number[]>): number {
  const found = new Set([holder]);
  // A set's iterator also visits what is added meanwhile.
  for (const connection of found) for (const waiter of blocked.get(connection) ?? []) found.add(waiter);
  return found.size - 1;
}

function rankOf({ blocks, waitsFor }: TopConnection): number {
  if (waitsFor === undefined) return blocks.length > 0 ? 0 : 3;
  return blocks.length > 0 ? 1 : 2;
}

/** Returns for how many ms it has had its transaction or statement. */
export function ageOf({ time, transaction }: TopConnection): number {
  return Math.max(time, transaction?.time ?? 0);
}

export interface Killed {
  readonly id: string;
  readonly owner: string;
  readonly outcome: KillOutcome;
}

/** @param id as `topOf` has it; a plain number is a connection of the primary */
export async function killConnection(access: ActivityAccess, id: string): Promise<Killed> {
  if (/(^|\/)detached-\d+$/.test(id))
    throw new UserError(`${id} has no connection to kill; for how to end it, see: holdfast database top`);
  const [, name, number] = /^(?:([a-z0-9-]+)\/)?(\d{1,15})$/.exec(id) ?? [];
  if (number === undefined)
    throw new UserError(
      `${JSON.stringify(id)} is no connection's ID, such as 42 or database-2/42; see: holdfast database top`,
    );
  const servers = await access.servers();
  const server = servers.find((one) =>
    name === undefined ? one.isPrimary || servers.length === 1 : one.id === name,
  );
  if (server === undefined)
    throw new UserError(
      `name a running server, as in ${servers[0]?.id}/${number}; see: holdfast database top`,
    );
  return { id, ...(await server.kill(Number(number))) };
}

/** The defaults are the last hour, and the 20 statements with the most time. */
export function queriesOf(
  access: ActivityAccess,
  request: Partial<RankingRequest> = {},
): Promise<QueryRanking> {
  return access.queries({ span: 3_600_000, limit: 20, ...defined(request) });
}
