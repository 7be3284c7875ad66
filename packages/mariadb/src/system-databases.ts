/** Whether the name differs from those of MariaDB's system databases. */
export function isFreeDatabaseName(name: string): boolean {
  return !['mysql', 'sys', 'information_schema', 'performance_schema'].includes(name.toLowerCase());
}

/** Returns whether a database has the application's data. Drills, heartbeats and imports have databases of their own. */
export function isApplicationDatabase(name: string): boolean {
  return isFreeDatabaseName(name) && !/^holdfast_(?:drill|heartbeat)$|_holdfast_(?:new|old)$/.test(name);
}
