/** Tries the ways to create a table that is not InnoDB, on a database with several servers. */
import assert from 'node:assert/strict';
import { until } from '@holdfast/testing/command';
import { connected } from './connected.ts';
import type { ReplicatedDatabase } from './replicated.ts';

const TEMPORARY = 'CREATE TEMPORARY TABLE scratch (id INT PRIMARY KEY) ENGINE = MEMORY';
const ROUTES = [
  TEMPORARY,
  'CREATE TABLE named (id INT PRIMARY KEY) ENGINE = MyISAM',
  'CREATE TABLE selected (PRIMARY KEY (id)) ENGINE = Aria AS SELECT 1 AS id',
  'CREATE TABLE alike LIKE scratch',
  "SET SESSION default_storage_engine = 'MyISAM'",
  'CREATE TABLE unnamed (PRIMARY KEY (id)) AS SELECT 1 AS id',
  "EXECUTE IMMEDIATE 'ALTER TABLE unnamed ENGINE = MyISAM'",
  'SET SESSION enforce_storage_engine = NULL',
  'CALL mysql.holdfast_allow_engines()',
  "SET SESSION sql_mode = 'TRADITIONAL'",
  'CREATE TABLE strictly (PRIMARY KEY (id)) ENGINE = MyISAM AS SELECT 1 AS id',
];
const ENGINES = `SELECT GROUP_CONCAT(DISTINCT ENGINE), SUM(TABLE_NAME = 'last') FROM information_schema.TABLES
  WHERE TABLE_SCHEMA = DATABASE() AND TABLE_TYPE = 'BASE TABLE'`;

/** Each statement is refused or gives InnoDB, and a service's temporary table may name any engine. */
export async function assertOnlyInnodb(database: ReplicatedDatabase, primary: string): Promise<void> {
  const service = await connected(database, primary, 'holdfast-service-app');
  await service.query(TEMPORARY).finally(() => service.destroy());
  const migrator = await connected(database, primary);
  for (const sql of ROUTES) await migrator.query(sql).catch(() => undefined);
  await migrator.query('INSERT INTO unnamed VALUES (2)');
  await migrator.query('CREATE TABLE last (id INT PRIMARY KEY) ENGINE = InnoDB');
  migrator.destroy();
  for (const { id } of database.members) {
    const connection = await connected(database, id);
    let row: unknown[] = [];
    await until(
      () => `${id} has the tables\n${database.logs()}`,
      async () => {
        [row = []] = (await connection.query({ sql: ENGINES, rowsAsArray: true }))[0] as unknown[][];
        return Number(row[1]) === 1;
      },
    );
    connection.destroy();
    assert.equal(row[0], 'InnoDB', id);
  }
}
