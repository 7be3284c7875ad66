/**
 * Keeps other engines than InnoDB out of a database with several servers. Only InnoDB tables have the same rows on every server
 * after a crash, and Galera replicates no others.
 */
import { serviceUser } from '@holdfast/mariadb/accounts';

/** The binary log keeps the engine that a statement names, so replicas and replays need this too. Sessions cannot turn it off. */
export const ENFORCE_INNODB = 'enforce-storage-engine = InnoDB';

/**
 * Galera refuses to substitute InnoDB, even for a temporary table. So services, which create no new tables, are exempt there. The
 * procedure runs with the administrator's privileges.
 */
export const EXEMPTION = {
  name: 'holdfast_allow_engines',
  body: 'IF @@GLOBAL.wsrep_on THEN SET SESSION enforce_storage_engine = NULL; END IF',
} as const;

/** The `init_connect` of a Galera server. An error in it would refuse the connection. */
export const EXEMPT_SERVICES: string =
  'BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END; ' +
  `IF USER() LIKE '${serviceUser('%')}' THEN CALL mysql.${EXEMPTION.name}(); END IF; END`;
