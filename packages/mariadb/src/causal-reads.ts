/** With `writers: all`, a statement first waits until its server has applied all of the cluster's writes. */
import type { Connection } from 'mysql2/promise';
import { errorNumber } from './server-error.ts';
import { timedQuery } from './timed-query.ts';

const UNKNOWN_VARIABLE = 1193;

/** Holdfast's own sessions opt out, because they must also get a response from a server that lags or has lost quorum. */
export async function skipCausalReads(connection: Connection, timeout: number): Promise<void> {
  await timedQuery(connection, { sql: 'SET SESSION wsrep_sync_wait = 0', timeout }).catch(
    (error: unknown) => {
      // MariaDB can be built without Galera.
      if (errorNumber(error) === UNKNOWN_VARIABLE) return;
      connection.destroy();
      throw error;
    },
  );
}
