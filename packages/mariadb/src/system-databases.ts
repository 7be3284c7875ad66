/** Whether the name differs from those of MariaDB's system databases. */
export function isFreeDatabaseName(name: string): boolean {
  return !['mysql', 'sys', 'information_schema', 'performance_schema'].includes(name.toLowerCase());
}
