/**
 * The privileges that services have on single tables. A procedure keeps them up to date, with the privileges of the administrator,
 * so that a migrator can call it before it exits.
 *
 * Many frameworks run `CREATE TABLE IF NOT EXISTS` at their start. It does nothing when the table exists, but needs the privilege
 * all the same. So services have it for each table, view and sequence that exists. They lose it with the table.
 *
 * TRUNCATE needs the DROP privilege. Services have that and DELETE HISTORY for the application's tables, but not for views,
 * sequences and Holdfast's own tables.
 *
 * A service may read the tables of the ledger and of the migrations, and submit entries, and must not change them. MariaDB can't take
 * a table out of a grant on a whole database. So where one of them exists, services may write only table by table, and not through a
 * view of such a table or of such a view, which would have the privileges of its definer.
 *
 * A declared account with `access: write` only inserts, updates and deletes rows, and submits no entries to the ledger.
 */
import {
  adminUser,
  DECLARED_PREFIXES,
  migratorUser,
  PRIVILEGES_PROCEDURE,
  serviceUser,
} from '@holdfast/mariadb/accounts';
import { quotedName } from '@holdfast/mariadb/sql';
import { itemTable, ownTables } from '@holdfast/mariadb/tables';
import { accountNames, migratorsIn } from './accounts-sql.ts';
import type { AccountHosts, DatabaseAccounts } from './database-accounts.ts';
import { EXEMPTION } from '../tables/enforce-innodb.ts';

/**
 * Returns the single-line statements that create the procedure behind `SYNC_TABLE_PRIVILEGES`. The administrator must exist at
 * localhost.
 */
export function tablePrivilegesSql(accounts: DatabaseAccounts, hosts: AccountHosts): string[] {
  const migrators = migratorsIn(accounts).map(({ user }) => user);
  return [
    adminProcedure(`mysql.${EXEMPTION.name}`, EXEMPTION.body),
    ...migratorProcedure(PRIVILEGES_PROCEDURE, body(), hosts, { migrators }),
  ];
}

interface ProcedureOptions {
  readonly parameters?: string;
  /** Who may call it. The default is the main database's migrator. */
  readonly migrators?: readonly string[];
}

/** Creates a procedure that a migrator may call, and that runs with the privileges of the administrator. */
export function migratorProcedure(
  name: string,
  body: string,
  hosts: AccountHosts,
  { parameters, migrators = [migratorUser] }: ProcedureOptions = {},
): string[] {
  const callers = migrators.flatMap((user) => accountNames(user, hosts));
  return [
    adminProcedure(name, body, parameters),
    `GRANT EXECUTE ON PROCEDURE ${name} TO ${callers.join(', ')}`,
  ];
}

function adminProcedure(name: string, body: string, parameters = ''): string {
  return `CREATE OR REPLACE DEFINER = ${quotedName(adminUser)}@localhost PROCEDURE ${name}(${parameters}) ${body.replaceAll(/\s+/g, ' ')}`;
}

/** The type of a database's name in MariaDB's own tables. */
export const DATABASE_NAME = 'VARCHAR(64) CHARACTER SET utf8mb3 COLLATE utf8mb3_bin';

/** The name of the database in a row of `mysql.db`, where an underscore is escaped. */
export const GRANTED_NAME = "REPLACE(db.Db, CHAR(92 USING utf8mb3), '')";

/**
 * It writes rows and flushes instead of using GRANT, which takes a millisecond for each table and account. Each server has its own
 * accounts, so none of this is replicated. Names are compared as bytes, because they are case-sensitive. The privileges on tables
 * are loaded before those on the database are taken away, so that no write is refused in between. An account gets tables only in the
 * databases that it has a grant on.
 */
function body(): string {
  const name = 'schema_name';
  const prefix = serviceUser('');
  const isService = `LEFT(User, ${prefix.length}) = '${prefix}'`;
  const isWriter = `LEFT(User, ${DECLARED_PREFIXES.write.length}) = '${DECLARED_PREFIXES.write}'`;
  const mayWrite = `(${isService} OR ${isWriter})`;
  const given = `Db = ${name} AND ${mayWrite}`;
  const tables = `information_schema.TABLES WHERE TABLE_SCHEMA = ${name}`;
  const gone = `SELECT BINARY Table_name AS name FROM mysql.tables_priv WHERE ${given} EXCEPT SELECT BINARY TABLE_NAME FROM ${tables}`;
  const isOwn = `BINARY TABLE_NAME IN (${ownTables.map((table) => `'${table}'`).join(', ')})`;
  const isApplications = `TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') AND TABLE_NAME NOT RLIKE '^holdfast_(ledger|migration)'`;
  const submitted = ['log', 'entry_key', 'payload']
    .map((column) => `SELECT '${column}' AS name`)
    .join(' UNION ');
  const grantTables = `SET views = NULL;
    IF writes = 'N' THEN ${findOwnViews(name)} END IF;
    DELETE given FROM mysql.tables_priv given JOIN (${gone}) gone ON gone.name = given.Table_name WHERE ${given};
    INSERT INTO mysql.tables_priv (Host, Db, User, Table_name, Table_priv, Column_priv)
      SELECT Host, ${name}, User, TABLE_NAME,
        CASE WHEN ${isOwn} THEN 'Select'
          WHEN ${isWriter} THEN IF(FIND_IN_SET(HEX(TABLE_NAME), views), 'Select', 'Insert,Update,Delete')
          WHEN FIND_IN_SET(HEX(TABLE_NAME), views) THEN 'Create,Create View'
          ELSE CONCAT('Insert,Update,Delete,Create,Create View', IF(${isApplications}, ',Drop,Delete versioning rows', '')) END,
        IF(BINARY TABLE_NAME = '${itemTable}' AND ${isService}, 'Insert', '')
      FROM mysql.db JOIN ${tables} AND ${GRANTED_NAME} = ${name} AND ${mayWrite}
      ON DUPLICATE KEY UPDATE Table_priv = VALUES(Table_priv), Column_priv = VALUES(Column_priv);
    INSERT IGNORE INTO mysql.columns_priv (Host, Db, User, Table_name, Column_name, Column_priv)
      SELECT Host, Db, User, Table_name, submitted.name, 'Insert' FROM mysql.tables_priv JOIN (${submitted}) submitted
      WHERE ${given} AND ${isService} AND Table_name = '${itemTable}';`;
  const grantWrites = `UPDATE mysql.db SET Insert_priv = writes, Update_priv = writes, Delete_priv = writes
      WHERE ${GRANTED_NAME} = ${name} AND ${mayWrite} AND Insert_priv <> writes;
    SET changed = changed + ROW_COUNT();`;
  // A migrator can have changed only its own databases.
  const caller = "SUBSTRING_INDEX(USER(), '@', 1)";
  const isCallers = `(${caller} NOT LIKE '${migratorUser}%' OR Db IN (SELECT own.Db FROM mysql.db own WHERE own.User = ${caller}))`;
  const forEachDatabase = (statements: string): string =>
    `FOR one IN (SELECT DISTINCT ${GRANTED_NAME} AS name FROM mysql.db WHERE ${mayWrite} AND ${isCallers}) DO
      SET ${name} = one.name;
      SET writes = IF(EXISTS (SELECT 1 FROM ${tables} AND ${isOwn}), 'N', 'Y');
      ${statements}
    END FOR;`;
  const revoke = (table: string): string =>
    `DELETE FROM mysql.${table} WHERE ${mayWrite} AND (User, Db) NOT IN (SELECT db.User, ${GRANTED_NAME} FROM mysql.db);`;
  return `BEGIN
    DECLARE ${name} ${DATABASE_NAME};
    DECLARE changed INT DEFAULT 0;
    DECLARE logs BOOLEAN DEFAULT @@SESSION.sql_log_bin;
    DECLARE writes CHAR;
    DECLARE views, known TEXT;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN SET SESSION sql_log_bin = logs; RESIGNAL; END;
    SET SESSION sql_log_bin = 0;
    ${revoke('tables_priv')}
    ${revoke('columns_priv')}
    ${forEachDatabase(grantTables)}
    INSERT IGNORE INTO mysql.procs_priv (Host, Db, User, Routine_name, Routine_type, Proc_priv)
      SELECT Host, 'mysql', User, '${EXEMPTION.name}', 'PROCEDURE', 'Execute' FROM mysql.global_priv WHERE ${isService};
    FLUSH LOCAL PRIVILEGES;
    ${forEachDatabase(grantWrites)}
    IF changed > 0 THEN FLUSH LOCAL PRIVILEGES; END IF;
    SET SESSION sql_log_bin = logs;
  END`;
}

/**
 * Sets `views` to the hexadecimal names of the views that lead to Holdfast's own tables, directly or through others. It is a loop, because a
 * recursive query over information_schema crashes MariaDB 10.11.
 */
function findOwnViews(database: string): string {
  const defined = `SELECT TABLE_NAME AS name, VIEW_DEFINITION AS text FROM information_schema.VIEWS WHERE TABLE_SCHEMA = ${database}`;
  const usesKnown = `FIND_IN_SET(HEX(used.name), known) AND INSTR(user.text, CONCAT('.\`', REPLACE(used.name, '\`', '\`\`'), '\`'))`;
  return `REPEAT
      SET known = views;
      SET views = (SELECT GROUP_CONCAT(DISTINCT HEX(user.name) ORDER BY 1) FROM (${defined}) user JOIN (${defined}) used
        WHERE (used.name = user.name AND user.text RLIKE 'holdfast_(ledger_|migration)') OR (${usesKnown}));
    UNTIL views <=> known END REPEAT;`;
}
