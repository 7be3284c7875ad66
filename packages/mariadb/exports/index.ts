/** Connects to a server, runs queries and classifies their errors. */
export { skipCausalReads } from '../src/causal-reads.ts';
export { closeConnection } from '../src/close-connection.ts';
export {
  connectionOptions,
  connectionUrl,
  parseConnectionUrl,
  redacted,
  separateUrls,
  type ConnectionTarget,
} from '../src/connection-url.ts';
export { databaseFolder, isAnyDatabaseLocked, listDatabases, storedDatabases } from '../src/databases.ts';
export { lockName } from '../src/lock-name.ts';
export { retryWhilePaused } from '../src/paused-donor.ts';
export { preparedTransactions } from '../src/prepared-transactions.ts';
export { isRefusal, probeDatabase, type ConnectionUse, type DatabaseProbeResult } from '../src/probe.ts';
export {
  errorNumber,
  isAccepted,
  isFatal,
  isPausedByCopy,
  quotingMessageOf,
  refusalNumber,
} from '../src/server-error.ts';
export { OWN_SESSION, ServerSession, SQL_MODE, type ServerRow } from '../src/server-session.ts';
export { streamRows, type RawRow } from '../src/stream-rows.ts';
export { timedQuery } from '../src/timed-query.ts';
