/** The server's side of `holdfast database drop`. See drop-database.ts in @holdfast/mariadb. */
import { DROP_PROCEDURE } from '@holdfast/mariadb/accounts';
import type { AccountHosts } from './database-accounts.ts';
import { DATABASE_NAME, GRANTED_NAME, migratorProcedure } from './table-privileges.ts';

/**
 * The command has checked the file, and the server is the second witness: it drops only a database on which no account has a grant.
 * The administrator could write to a replica, so that is checked too.
 */
export function dropProcedureSql(hosts: AccountHosts): string[] {
  const refuse = (why: string): string => `SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '${why}'`;
  const body = `BEGIN
    IF dropped NOT RLIKE '^[A-Za-z0-9_-]+$' OR LOWER(dropped) IN ('mysql', 'sys', 'holdfast_heartbeat')
      THEN ${refuse('it is not a database of the application')}; END IF;
    IF EXISTS (SELECT 1 FROM mysql.db WHERE ${GRANTED_NAME} = dropped)
      THEN ${refuse('a release that uses it is still running')}; END IF;
    IF CONCAT(@@GLOBAL.read_only) NOT IN ('0', 'OFF') THEN ${refuse('this server takes no writes')}; END IF;
    EXECUTE IMMEDIATE CONCAT('DROP DATABASE \`', dropped, '\`');
  END`;
  return migratorProcedure(DROP_PROCEDURE, body, hosts, { parameters: `dropped ${DATABASE_NAME}` });
}
