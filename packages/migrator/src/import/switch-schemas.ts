/**
 * Replaces the application's database with the staging schema. One RENAME TABLE, which is atomic, moves the old tables
 * out and the new ones in. All other objects have to be dropped and created around it. So a plan with both sets of objects
 * is stored first, in a table that the same RENAME moves. After any failure, its place says which set belongs to the tables.
 */
import { refusalNumber } from '@holdfast/mariadb';
import { importSchemas } from '@holdfast/mariadb/accounts';
import { quotedName } from '@holdfast/mariadb/sql';
import { ledgerTables, sequencerTable } from '@holdfast/mariadb/tables';
import { OWN_SETTINGS, type ByteSession } from './byte-session.ts';
import { literal, toBytes } from './byte-string.ts';
import { PLAN_TABLE } from './interrupted-import.ts';
import {
  dropObjects,
  installObjects,
  objectNames,
  readObjects,
  setting,
  tableNames,
  type StoredObject,
} from './stored-objects.ts';
import { LEASE_TABLES } from './translator.ts';

/** The names are byte strings. */
export interface Schemas {
  readonly database: string;
  readonly staging: string;
  /** Holds the old tables from the RENAME until the new objects exist. */
  readonly replaced: string;
}

interface Side {
  readonly tables: readonly string[];
  readonly objects: readonly StoredObject[];
}

interface SwitchPlan {
  readonly before: Side;
  readonly after: Side;
}

export function schemasOf(database: string): Schemas {
  const { staging, replaced } = importSchemas(database);
  return { database: toBytes(database), staging: toBytes(staging), replaced: toBytes(replaced) };
}

/** Moves the tables. The caller must call `settle` next, also after a failure. */
export async function switchTables(
  session: ByteSession,
  schemas: Schemas,
  events: readonly StoredObject[],
): Promise<void> {
  const { database, staging } = schemas;
  const plan = await prepare(session, schemas, events);
  await session.run(
    `CREATE TABLE ${nameOf(staging, PLAN_TABLE)} (id INT PRIMARY KEY, plan LONGBLOB) ENGINE = InnoDB`,
  );
  const stored = Buffer.from(JSON.stringify(plan)).toString('base64');
  await session.run(`INSERT INTO ${nameOf(staging, PLAN_TABLE)} VALUES (1, '${stored}')`);
  await clearFor(session, database, plan.after.tables);
  await rename(session, moves(plan, schemas));
}

/** Reads both sides, and removes from the staging schema what would prevent the RENAME. */
async function prepare(
  session: ByteSession,
  schemas: Schemas,
  events: readonly StoredObject[],
): Promise<SwitchPlan> {
  const { database, staging } = schemas;
  const tables = await tableNames(session, staging);
  const live = await tableNames(session, database);
  const hasLedger = tables.some((name) => ledgerTables.includes(name));
  const kept = [...LEASE_TABLES, ...(hasLedger ? [] : ledgerTables)];
  const staged = await readObjects(session, staging);
  await clearFor(session, staging, []);
  const defaults = await detachSequences(session, staging);
  // With a new epoch the sequencer forgets the logs' heads, and compares the imported logs with its checkpoints.
  const fence =
    hasLedger && live.includes(sequencerTable) ? [`UPDATE ${sequencerTable} SET epoch = epoch + 1`] : [];
  const inner = (name: string): string => quotedName(name).slice(1, -1);
  const objects = [...[...fence, ...defaults].map(setting), ...staged].map((object) => ({
    ...object,
    sql: object.sql.replaceAll(inner(staging), () => inner(database)),
  }));
  return {
    before: {
      tables: live.filter((name) => !kept.includes(name)),
      objects: await readObjects(session, database),
    },
    after: { tables, objects: [...objects, ...events] },
  };
}

/** A default such as NEXTVAL(s) keeps the name of its schema. Removes those, and returns the statements that add them again. */
async function detachSequences(session: ByteSession, staging: string): Promise<string[]> {
  const columns = await session.rows(
    `SELECT TABLE_NAME AS owner, COLUMN_NAME AS name, COLUMN_DEFAULT AS value FROM information_schema.COLUMNS
     WHERE TABLE_SCHEMA = ${literal(staging)} AND INSTR(COLUMN_DEFAULT, ${literal(quotedName(staging))}) > 0`,
  );
  const statements: string[] = [];
  for (const { owner, name, value } of columns) {
    const alter = `ALTER TABLE ${quotedName(owner ?? '')} ALTER COLUMN ${quotedName(name ?? '')}`;
    await session.run(`${alter} DROP DEFAULT`);
    statements.push(`${alter} SET DEFAULT (${value})`);
  }
  return statements;
}

/** Drops the triggers, which cannot move, the events, which must not see the other tables, and views that are in the way. */
async function clearFor(session: ByteSession, schema: string, arriving: readonly string[]): Promise<void> {
  await session.run(`USE ${quotedName(schema)}`);
  const blocking = (await objectNames(session, schema)).filter(
    ({ type, name }) =>
      type === 'TRIGGER' || type === 'EVENT' || (type === 'VIEW' && arriving.includes(name)),
  );
  await dropObjects(session, blocking);
}

type Move = readonly [from: string, to: string];

function moves({ before, after }: SwitchPlan, { database, staging, replaced }: Schemas): Move[] {
  const all = (tables: readonly string[], from: string, to: string): Move[] =>
    tables.map((name) => [nameOf(from, name), nameOf(to, name)]);
  return [
    ...all(before.tables, database, replaced),
    ...all(after.tables, staging, database),
    ...all([PLAN_TABLE], staging, replaced),
  ];
}

async function rename(session: ByteSession, list: readonly Move[]): Promise<void> {
  await session.run(`RENAME TABLE ${list.map((move) => move.join(' TO ')).join(', ')}`);
}

/** What `settle` found. `error` says why the server rejected one of the new objects. */
export interface Settled {
  readonly state: 'untouched' | 'switched' | 'restored';
  readonly error?: unknown;
}

/** Removes both extra schemas. It must follow `settle`. */
export async function removeSchemas(session: ByteSession, schemas: Schemas): Promise<void> {
  await session.run(`USE ${quotedName(schemas.database)}`);
  for (const schema of [schemas.staging, schemas.replaced]) {
    const found = `SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ${literal(schema)}`;
    if ((await session.rows(found)).length === 0) continue;
    // DROP DATABASE is not atomic, and a plan must not outlive any of the tables that it names.
    await session.run(`DROP TABLE IF EXISTS ${nameOf(schema, PLAN_TABLE)}`);
    await session.run(`DROP DATABASE ${quotedName(schema)}`);
  }
}

/**
 * Completes a switch whose tables have moved, and undoes any other. The caller must hold the migration locks. It can be
 * repeated after any failure.
 */
export async function settle(session: ByteSession, schemas: Schemas): Promise<Settled> {
  const { database, staging, replaced } = schemas;
  const moved = await readPlan(session, replaced);
  const plan = moved ?? (await readPlan(session, staging));
  if (plan === undefined) return { state: 'untouched' };
  let error: unknown;
  if (moved !== undefined) {
    try {
      await installObjects(session, database, plan.after.objects);
      return { state: 'switched' };
    } catch (cause) {
      refusalNumber(cause);
      error = cause;
    }
    await session.run(OWN_SETTINGS);
    await clearFor(session, database, plan.before.tables);
    const back = moves(plan, schemas).map(([from, to]): Move => [to, from]);
    await rename(session, back.toReversed());
  }
  await installObjects(session, database, plan.before.objects, true);
  return { state: 'restored', error };
}

async function readPlan(session: ByteSession, schema: string): Promise<SwitchPlan | undefined> {
  if (!(await tableNames(session, schema)).includes(PLAN_TABLE)) return undefined;
  const [stored] = await session.column(`SELECT plan FROM ${nameOf(schema, PLAN_TABLE)}`);
  return stored === undefined
    ? undefined
    : (JSON.parse(Buffer.from(stored, 'base64').toString()) as SwitchPlan);
}

function nameOf(schema: string, table: string): string {
  return `${quotedName(schema)}.${quotedName(table)}`;
}
