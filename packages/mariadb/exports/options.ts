/** What a database can be asked to be. The parser imports it, so it stays free of heavy code. */
export type { DatabaseAccess, DeclaredAccount, LimitOptions } from '../src/options.ts';
export { requireSameName } from '../src/same-name.ts';
export { namesLike, settingName, settingNumber, type DatabaseSettings } from '../src/setting-notation.ts';
export { hasSeveralServers, type SeveralServers } from '../src/several-servers.ts';
export { isApplicationDatabase, isFreeDatabaseName } from '../src/system-databases.ts';
export { migratorOf, serviceUser } from '../src/accounts.ts';
