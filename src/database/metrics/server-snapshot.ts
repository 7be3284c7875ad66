/** Queries a local server for the data behind its metrics. */
import type { Account } from '../accounts.ts';
import { ServerSession } from '../server/server-session.ts';
import type { ServerSnapshot } from './mysqld-metrics.ts';

/** Returns undefined if a query fails or takes longer than `timeout` ms. */
export async function readServerSnapshot(
  socketPath: string,
  account: Account,
  timeout: number,
): Promise<ServerSnapshot | undefined> {
  const session = await ServerSession.open(socketPath, account, timeout).catch(() => undefined);
  if (session === undefined) return undefined;
  try {
    return {
      status: await session.rows('SHOW GLOBAL STATUS'),
      variables: await session.rows('SHOW GLOBAL VARIABLES'),
      replicas: await session.rows('SHOW ALL SLAVES STATUS'),
    };
  } catch {
    return undefined;
  } finally {
    session.close();
  }
}
