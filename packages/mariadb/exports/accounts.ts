/** The names of Holdfast's accounts, and what they may access. */
export {
  adminUser,
  DECLARED_PREFIXES,
  declaredUser,
  DRILL_SCHEMA,
  grantedDatabase,
  grantPattern,
  importSchemas,
  isDeclaredUser,
  isMigratorUser,
  migratorOf,
  migratorUser,
  serviceOf,
  serviceUser,
  SPREAD_PREFIX,
  spreadUser,
  withoutSpread,
  type Account,
} from '../src/accounts.ts';
export { makeGroupCertificate } from '../src/group-certificate.ts';
export {
  PRIVILEGES_PROCEDURE,
  SYNC_TABLE_PRIVILEGES,
  syncTablePrivileges,
} from '../src/sync-table-privileges.ts';
export { DROP_PROCEDURE, dropDatabaseSql } from '../src/drop-database.ts';
