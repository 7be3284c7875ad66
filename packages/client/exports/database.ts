/** Operations on the database. */
export { acceptData } from '../src/database/accept-data.ts';
export {
  changeText,
  lockWaitsOf,
  preparedAdvice,
  rowsText,
  shortDuration,
  type LockWait,
} from '../src/database/activity-text.ts';
export {
  managedDatabase,
  queriesOf,
  requireStatistics,
  topOf,
  type ActivityAccess,
  type Top,
  type TopConnection,
} from '../src/database/activity.ts';
export { awaitsInitialData } from '../src/database/awaits-initial-data.ts';
export { directAccess } from '../src/database/direct-access.ts';
export { dumpDatabase, dumpToFile, partialPath } from '../src/database/dump.ts';
export { databaseHealth, failoverOf, readLease, type DatabaseHealth } from '../src/database/health.ts';
export { importDatabase, type ImportRequest, type ImportResult } from '../src/database/import.ts';
export { importInitialData } from '../src/database/initial-data.ts';
export { userOfLogin } from '../src/database/login.ts';
export { replicationState, withAlignedPositions, withMembers } from '../src/database/members.ts';
export { untilApplied, type PasswordRotation } from '../src/database/password-rotation.ts';
export { databaseClients, restartAndWait } from '../src/database/restart-after-import.ts';
export { rotateLogin, rotatePasswords } from '../src/database/rotate-passwords.ts';
export { runShell, runStatement } from '../src/database/shell.ts';
export type { SqlAccess } from '../src/database/sql-access.ts';
export { planSwitchover, switchPrimary } from '../src/database/switchover.ts';
export { openTunnel, type TunnelRequest } from '../src/database/tunnel.ts';
export { verifyServers, type VerifyResult } from '../src/database/verify.ts';
