/**
 * Reads and installs what RENAME TABLE cannot move to another schema: views, triggers, routines, events and the default
 * collation. SQL and names are byte strings.
 */
import { UserError } from '@holdfast/base';
import { refusalNumber } from '@holdfast/mariadb';
import { quotedName } from '@holdfast/mariadb/sql';
import { OWN_SETTINGS, type ByteRow, type ByteSession } from './byte-session.ts';
import { literal, toText } from './byte-string.ts';
import { definerWords } from './rewrites.ts';
import { edited, replacing, wordsOf } from './sql-words.ts';

export interface StoredObject {
  /** Such as `VIEW`. A `SETTING` is a statement that changes something and cannot be dropped. */
  readonly type: string;
  readonly name: string;
  readonly sql: string;
  /** The SET statement for the session settings that the object remembers. */
  readonly settings: string;
}

const REMEMBERED = ['sql_mode', 'time_zone', 'character_set_client', 'collation_connection'];
const NEEDS_SUPER = 1227;
/** The errors for a view that uses a missing column, table, function or view. */
const BROKEN_VIEW = new Set([1054, 1146, 1305, 1356]);

export function setting(sql: string): StoredObject {
  return { type: 'SETTING', name: '', sql, settings: OWN_SETTINGS };
}

/** Returns the session's current settings, as an object that is created now would remember them. */
export async function currentSettings(session: ByteSession): Promise<string> {
  const [row = {}] = await session.rows(`SELECT ${REMEMBERED.map((name) => `@@${name} AS ${name}`).join()}`);
  return settingsIn(row);
}

function settingsIn(row: ByteRow): string {
  const values = REMEMBERED.flatMap((name) =>
    typeof row[name] === 'string' ? [`${name} = '${row[name]}'`] : [],
  );
  return `SET ${values.join(', ')}`;
}

/** Returns the names of the tables and sequences. */
export function tableNames(session: ByteSession, schema: string): Promise<string[]> {
  return session.column(
    `SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = ${literal(schema)}
     AND TABLE_TYPE NOT IN ('VIEW', 'TEMPORARY') ORDER BY 1`,
  );
}

/** Lists the objects in an order in which they can be created, apart from views that use other views. */
export async function objectNames(
  session: ByteSession,
  schema: string,
): Promise<{ type: string; name: string }[]> {
  const is = `_SCHEMA = ${literal(schema)} ORDER BY`;
  const found: ByteRow[] = [];
  for (const query of [
    `ROUTINE_TYPE AS type, ROUTINE_NAME AS name FROM information_schema.ROUTINES WHERE ROUTINE${is} CONCAT(type), name`,
    `'VIEW' AS type, TABLE_NAME AS name FROM information_schema.VIEWS WHERE TABLE${is} name`,
    `'TRIGGER' AS type, TRIGGER_NAME AS name FROM information_schema.TRIGGERS WHERE TRIGGER${is} ACTION_ORDER, name`,
    `'EVENT' AS type, EVENT_NAME AS name FROM information_schema.EVENTS WHERE EVENT${is} name`,
  ])
    found.push(...(await session.rows(`SELECT ${query}`)));
  return found.map(({ type, name }) => ({ type: type ?? '', name: name ?? '' }));
}

/** Returns the statement that gives the current database the default collation of `schema`. */
export async function defaultCollation(session: ByteSession, schema: string): Promise<StoredObject> {
  const [collation] = await session.column(
    `SELECT DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ${literal(schema)}`,
  );
  return setting(`ALTER DATABASE COLLATE ${collation}`);
}

/**
 * Reads the definitions, and leaves `schema` as the current database.
 * @throws UserError if the account may not read one
 */
export async function readObjects(session: ByteSession, schema: string): Promise<StoredObject[]> {
  await session.run(`USE ${quotedName(schema)}`);
  const collation = await defaultCollation(session, schema);
  const objects = await readDefinitions(
    session,
    schema,
    'so it could not be restored after a failure. Drop it first',
  );
  await session.run(OWN_SETTINGS);
  return [collation, ...objects];
}

/**
 * Reads the routines, views, triggers and events of the current database, on MySQL too.
 * @throws UserError that ends in `ifHidden`, if the account may not read one
 */
export async function readDefinitions(
  session: ByteSession,
  schema: string,
  ifHidden: string,
): Promise<StoredObject[]> {
  const objects: StoredObject[] = [];
  const names = await objectNames(session, schema);
  // Each definition is then returned in the character set in which it was written.
  await session.run('SET character_set_results = binary');
  for (const { type, name } of names) {
    const [row = {}] = await session.rows(`SHOW CREATE ${type} ${quotedName(name)}`);
    const [, sql] = Object.entries(row).find(([column]) => /^(?:Create |SQL Original)/.test(column)) ?? [];
    if (typeof sql !== 'string')
      throw new UserError(
        `${type.toLowerCase()} ${toText(quotedName(name))} belongs to another account, ${ifHidden}`,
      );
    objects.push({ type, name, sql, settings: settingsIn(row) });
  }
  await session.run('SET character_set_results = utf8mb4');
  return objects;
}

/** Drops objects of the current database. The last goes first, so that the remaining triggers keep their order. */
export async function dropObjects(
  session: ByteSession,
  objects: readonly Pick<StoredObject, 'type' | 'name'>[],
): Promise<void> {
  for (const { type, name } of objects.toReversed())
    if (type !== 'SETTING') await session.run(`DROP ${type} IF EXISTS ${quotedName(name)}`);
}

/**
 * Makes the schema have exactly these objects. It changes only what differs, so it can be repeated after any failure.
 * @param skipsBroken leaves out views that use something missing, which would otherwise make a restore impossible
 */
export async function installObjects(
  session: ByteSession,
  schema: string,
  desired: readonly StoredObject[],
  skipsBroken = false,
): Promise<void> {
  const present = await readObjects(session, schema);
  const unwanted = without(present, desired);
  // Routines, triggers and events keep the default collation that they were created under.
  const outdated = unwanted.some(({ type }) => type === 'SETTING') ? present : unwanted;
  await dropObjects(session, outdated);
  const missing = without(desired, without(present, outdated));
  const views = missing.filter(({ type }) => type === 'VIEW');
  for (const object of missing)
    if (object.type !== 'VIEW') await create(session, object);
    else if (object === views[0])
      await createViews(session, views).catch((error: unknown) => {
        if (!skipsBroken || !BROKEN_VIEW.has(refusalNumber(error))) throw error;
      });
}

function without(objects: readonly StoredObject[], others: readonly StoredObject[]): StoredObject[] {
  const keyOf = ({ sql, settings }: StoredObject): string => `${settings};${sql}`;
  const keys = new Set(others.map(keyOf));
  return objects.filter((object) => !keys.has(keyOf(object)));
}

/** A view may use other views, so those that fail are tried again for as long as any succeeds. */
async function createViews(session: ByteSession, views: readonly StoredObject[]): Promise<void> {
  const failed = new Map<StoredObject, unknown>();
  for (const view of views) await create(session, view).catch((error: unknown) => failed.set(view, error));
  if (failed.size === views.length) throw [...failed.values()][0];
  if (failed.size > 0) await createViews(session, [...failed.keys()]);
}

async function create(session: ByteSession, { sql, settings }: StoredObject): Promise<void> {
  await session.run(settings);
  try {
    await session.run(sql);
  } catch (error) {
    if (refusalNumber(error) !== NEEDS_SUPER) throw error;
    // Another account had created the object.
    const definer = definerWords(wordsOf(sql)).map((word) => replacing(word));
    await session.run(edited(sql, definer));
  } finally {
    await session.run(OWN_SETTINGS);
  }
}
