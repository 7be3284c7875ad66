/** Connections, accounts and errors. */
export { serverLimits, settingsWithPolicy } from '../src/account-limits.ts';
export {
  accountsChangeSql,
  accountsSql,
  adminUser,
  adoptAccountsSql,
  anyHost,
  BEAT,
  declaredUser,
  DRILL_SCHEMA,
  grantedDatabase,
  HEARTBEAT_TABLE,
  heartbeatUser,
  hexText,
  importSchemas,
  isDeclaredUser,
  liveAccount,
  localHosts,
  migratorUser,
  PASSWORD_BYTES,
  quotedName,
  replicaUser,
  serviceOf,
  serviceUser,
  type Account,
  type AccountHosts,
  type DatabaseAccounts,
} from '../src/accounts.ts';
export { ALL_STATEMENTS, skipCausalReads } from '../src/causal-reads.ts';
export { closeConnection } from '../src/close-connection.ts';
export {
  connectionOptions,
  connectionUrl,
  parseConnectionUrl,
  redacted,
  separateUrls,
  type ConnectionTarget,
} from '../src/connection-url.ts';
export { GROUP_CERTIFICATE, makeGroupCertificate } from '../src/group-certificate.ts';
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
export { readSmallFile } from '../src/small-file.ts';
export { streamRows, type RawRow } from '../src/stream-rows.ts';
export { syncTablePrivileges } from '../src/sync-table-privileges.ts';
export { SYNC_TABLE_PRIVILEGES, tablePrivilegesSql } from '../src/table-privileges.ts';
export { timedQuery } from '../src/timed-query.ts';
export { waitForDatabase, waitUntil, type ReportWait } from '../src/wait.ts';
