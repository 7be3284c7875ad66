/** Recovers one table under another name, while the application keeps running. */
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { OperationError, UserError } from '@holdfast/base';
import { counted, listed, timeText } from '@holdfast/base/text';
import { connectionOptions, errorNumber, type ServerSession } from '@holdfast/mariadb';
import {
  checksumOf,
  COMPARING_SESSION,
  describeTable,
  isSameChecksum,
  listTables,
  type Checksum,
  type Queryable,
} from '@holdfast/mariadb/compare';
import { isOmitted } from '@holdfast/mariadb-ha/backup';
import { quotedName, type TableName } from '@holdfast/mariadb/sql';
import { mentions } from '../archive/dependent-statements.ts';
import type { History } from '../archive/history.ts';
import { describeOmitted } from '../messages.ts';
import { caveatsOf, type Caveats } from './caveats.ts';
import { COPY_SESSION, copyRows, describeRows } from './copy-rows.ts';
import { liveUrl, useRestored, type DatabaseLogin } from './live-database.ts';
import type { RestorePlan } from './plan-restore.ts';
import { openScratch, RESTORE_USER, restoreAside, type RestoredServer } from './restore-aside.ts';
import { repeatErasures } from './restore-data.ts';
import type { Work } from './work.ts';

export interface TableRequest {
  readonly plan: RestorePlan;
  readonly table: string;
  readonly as: string;
  /** It is unset for the main database. */
  readonly login?: DatabaseLogin | undefined;
}

export interface RestoredTable extends Pick<Caveats, 'inexact'> {
  readonly rows: number;
}

const ROW_TOO_LARGE = 1118;
/** The table has this name until it is complete. */
const UNFINISHED = 'holdfast_restoring';

export async function restoreTable(
  history: History,
  request: TableRequest,
  work: Work,
): Promise<RestoredTable> {
  const { database } = request.login ?? work.installation.settings;
  const connection = await createConnection(connectionOptions(await liveUrl(request.login, work)));
  using _ = { [Symbol.dispose]: () => connection.destroy() };
  // The next statement reports a lost connection.
  connection.on('error', () => undefined);
  const live = async (sql: string, values: string[] = []): Promise<RowDataPacket[]> =>
    (await connection.query<RowDataPacket[]>(sql, values))[0];
  const [lock] = await live(`SELECT GET_LOCK(CONCAT(DATABASE(), '.${UNFINISHED}'), 0) AS held`);
  if (lock?.['held'] !== 1)
    throw new UserError('another table is being recovered. Try again when that is done');
  const taken = await live(
    'SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE() AND BINARY TABLE_NAME = ?',
    [request.as],
  );
  if (taken.length > 0) throw new UserError(`the table ${request.as} exists. Choose another name with --as`);
  await using scratch = await openScratch(work);
  // The replay can take longer than the server keeps an idle connection.
  await live(`${COPY_SESSION}, wait_timeout = 604800`);
  const needsInnodb =
    (await live('SELECT 1 FROM DUAL WHERE @@enforce_storage_engine IS NOT NULL')).length > 0;
  const use = async (server: RestoredServer): Promise<RestoredTable> => {
    const { session } = server;
    await requireRows(server, { schema: database, name: request.table }, work);
    const { inexact = [], prepared = [] } = await caveatsOf(server, request.plan, work);
    // They would keep their tables locked.
    for (const id of prepared) await session.run(`XA ROLLBACK ${id}`).catch(() => undefined);
    if (prepared.length > 0)
      work.warn(
        `the copy has no write of the XA transactions that were only prepared at that time: ${prepared.join('; ')}`,
      );
    await repeatErasures(session, request.plan, work);
    await useRestored(session, database, request.plan.time, work);
    const others = await detach(session, request, needsInnodb);
    const rows = Number(await session.text(`(SELECT COUNT(*) FROM ${UNFINISHED})`));
    try {
      await copy(server, database, connection, work);
      await live(`RENAME TABLE ${UNFINISHED} TO ${quotedName(request.as)}`);
    } catch (error) {
      await live(`DROP TABLE IF EXISTS ${UNFINISHED}`).catch(() => undefined);
      throw error;
    }
    const isRenamed = server.renames.some((sql) => mentions(sql, request.table));
    const own = inexact.filter(({ table }) => isRenamed || !others.includes(table));
    return { rows, inexact: own.length === 0 ? undefined : own };
  };
  return await restoreAside(
    history.archive,
    { routes: await history.routes(request.plan.point), scratch, use },
    work,
  );
}

async function requireRows(
  { session, base }: RestoredServer,
  table: TableName,
  { installation, warn }: Work,
): Promise<void> {
  const omitted = base.omitted?.find((one) => isOmitted(table, [one], installation.settings.database));
  if (omitted === undefined) return;
  const [{ engine = 'MEMORY' } = {}] = await session.rows(
    'SELECT ENGINE AS engine FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND BINARY TABLE_NAME = ?',
    [table.schema, table.name],
  );
  const why = describeOmitted([omitted], false).join();
  // The table may have been recreated since the base backup.
  if (engine === 'MEMORY') throw new UserError(`nothing was recovered: ${why}`);
  if (engine !== 'InnoDB') warn(why);
}

/**
 * Foreign keys would tie the copy to the live tables, and their names would clash with the original's.
 * @returns the names of the other tables
 */
async function detach(
  session: ServerSession,
  { table, plan }: TableRequest,
  needsInnodb: boolean,
): Promise<string[]> {
  const tables = (await session.rows("SHOW FULL TABLES WHERE Table_type <> 'VIEW'")).map((row) =>
    String(Object.values(row)[0]),
  );
  if (!tables.includes(table))
    throw new UserError(
      `there was no table ${table} at ${timeText(plan.time)}. There were ${listed(tables) || 'none'}`,
    );
  const keys = await session.rows(
    'SELECT CONSTRAINT_NAME AS name FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE CONSTRAINT_SCHEMA = DATABASE() AND BINARY TABLE_NAME = ?',
    [table],
  );
  await session.run(
    COPY_SESSION,
    ...keys.map(
      (key) => `ALTER TABLE ${quotedName(table)} DROP FOREIGN KEY ${quotedName(String(key['name']))}`,
    ),
    `DROP TABLE IF EXISTS ${UNFINISHED}`,
    `RENAME TABLE ${quotedName(table)} TO ${UNFINISHED}`,
  );
  const engine = await session.text(
    `(SELECT ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE() AND TABLE_NAME = '${UNFINISHED}')`,
  );
  // The copy of a MERGE table would write into the live tables that it names.
  if (engine === 'MRG_MyISAM' || (needsInnodb && engine !== 'InnoDB'))
    await session.run(`ALTER TABLE ${UNFINISHED} ENGINE = InnoDB, ROW_FORMAT = DEFAULT`);
  return tables.filter((name) => name !== table);
}

async function copy(
  { session, socketPath }: RestoredServer,
  database: string,
  to: Connection,
  work: Work,
): Promise<void> {
  const { progress, warn, signal } = work;
  const [{ 'Create Table': create } = {}] = await session.rows(`SHOW CREATE TABLE ${UNFINISHED}`);
  const source = await describeRows(session, UNFINISHED);
  if (source.history === 'transactions')
    warn(
      'the copy has only the current rows, because a history by transaction ids cannot be written to another table',
    );
  await to.query(`DROP TABLE IF EXISTS ${UNFINISHED}`);
  await to.query(String(create)).catch((error: unknown) => {
    if (errorNumber(error) !== ROW_TOO_LARGE) throw error;
    // Unlike a variable of the session, this reaches the other servers too.
    return to.query(`SET STATEMENT innodb_strict_mode = OFF FOR ${create}`);
  });
  const from = { socketPath, user: RESTORE_USER, database };
  const onRows = (rows: number): void => progress(`copying the table: ${counted(rows, 'row')} so far`);
  await copyRows({ ...source, from, to, table: UNFINISHED, onRows, signal });
  if (source.history === 'transactions') return;
  progress('comparing the copy');
  const live: Queryable = { rows: async (sql) => (await to.query<RowDataPacket[]>(sql))[0] };
  if (!isSameChecksum(await checksumIn(session, from.database), await checksumIn(live, from.database)))
    warn(
      'the copy differs from the table in some values, such as those of a stored generated column that depends on the time zone',
    );
}

async function checksumIn(session: Queryable, database: string): Promise<Checksum> {
  await session.rows(COMPARING_SESSION);
  const table = (await listTables(session, database)).find(({ name }) => name === UNFINISHED);
  if (table === undefined) throw new OperationError(`the table ${UNFINISHED} has disappeared`);
  return checksumOf(session, await describeTable(session, table), {});
}
