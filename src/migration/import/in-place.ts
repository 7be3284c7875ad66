/**
 * An account on an external server may be unable to create a staging schema. A dump is then loaded into the empty database
 * itself. A marker table says that everything else in it belongs to an unfinished import.
 */
import { ledgerTables } from '../../database/ledger-tables.ts';
import { quoted } from '../own-tables.ts';
import type { ByteSession } from './byte-session.ts';
import { literal } from './byte-string.ts';
import { PLAN_TABLE } from './interrupted-import.ts';
import {
  dropObjects,
  installObjects,
  objectNames,
  readObjects,
  tableNames,
  type StoredObject,
} from './stored-objects.ts';
import { LEASE_TABLES } from './translator.ts';

export async function beginInPlace(session: ByteSession): Promise<void> {
  await session.run(`CREATE TABLE ${PLAN_TABLE} (id INT PRIMARY KEY) ENGINE = InnoDB`);
}

export async function finishInPlace(
  session: ByteSession,
  database: string,
  events: readonly StoredObject[],
): Promise<void> {
  await installObjects(session, database, [...(await readObjects(session, database)), ...events]);
  await session.run(`DROP TABLE ${PLAN_TABLE}`);
}

/** Empties the database if it has the marker, whose collation is the default that the database had before. */
export async function undoInPlace(session: ByteSession, database: string): Promise<void> {
  const [collation] = await session.column(
    `SELECT TABLE_COLLATION FROM information_schema.TABLES WHERE TABLE_SCHEMA = ${literal(database)} AND TABLE_NAME = '${PLAN_TABLE}'`,
  );
  if (collation === undefined) return;
  await dropObjects(session, await objectNames(session, database));
  await session.run(`ALTER DATABASE COLLATE ${collation}`);
  const kept = [PLAN_TABLE, ...LEASE_TABLES, ...ledgerTables];
  const tables = (await tableNames(session, database)).filter((name) => !kept.includes(name));
  for (const name of [...tables, PLAN_TABLE]) await session.run(`DROP TABLE ${quoted(name)}`);
}
