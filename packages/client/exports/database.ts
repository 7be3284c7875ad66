/** The database's health, activity and switchover, and what a platform implements to reach it. */
export { acceptData } from '../src/database/accept-data.ts';
export { changeText, spreadText, rowsText, shortDuration } from '../src/database/activity-text.ts';
export {
  ageOf,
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
export { databaseHealth, failoverOf, readLease, type DatabaseHealth } from '../src/database/health.ts';
export { loginOf } from '../src/database/login.ts';
export { replicationState, withAlignedPositions, withMembers } from '../src/database/members.ts';
export { untilApplied, type PasswordRotation } from '../src/database/password-rotation.ts';
export type { ProgramStreams, SqlAccess } from '../src/database/sql-access.ts';
export { planSwitchover, switchPrimary } from '../src/database/switchover.ts';
export { verifyServers, type VerifyResult } from '../src/database/verify.ts';
export { partialPath } from '../src/partial-path.ts';
