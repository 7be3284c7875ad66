/** What a restored database has that its user must hear of. */
import { printable } from '@holdfast/base/text';
import { preparedTransactions } from '@holdfast/mariadb';
import type { DependentStatement } from '../archive/dependent-statements.ts';
import { listDatabases } from '@holdfast/mariadb';
import { isOmitted } from '@holdfast/mariadb-ha/backup';
import { describeOmitted } from '../messages.ts';
import type { RestorePlan } from './plan-restore.ts';
import type { RestoredServer } from './restore-aside.ts';
import type { Work } from './work.ts';

export interface Caveats {
  /** The replayed statements that may have stored other values than they once did. */
  readonly inexact?: readonly DependentStatement[] | undefined;
  /** The XA transactions that were prepared and not decided at that point, each as SQL names it. */
  readonly prepared?: readonly string[] | undefined;
}

/** Call it before the live database changes, because it warns of what the plan has not foreseen. */
export async function caveatsOf(
  { session, dependent }: RestoredServer,
  plan: RestorePlan,
  { warn }: Work,
): Promise<Caveats> {
  for (const { gtid, table, reason } of dependent)
    if (plan.inexact?.statements.some((known) => known.gtid === gtid) !== true)
      warn(
        `the older base backup needs the transaction ${gtid}, which may give the table ${printable(table)} other values, because ${reason}`,
      );
  const prepared = await preparedTransactions(session);
  return {
    inexact: dependent.length === 0 ? undefined : dependent,
    prepared: prepared.length === 0 ? undefined : prepared,
  };
}

/** The plan knows only the tables of the base backup. */
export async function warnOfNewOmitted(
  { session }: RestoredServer,
  { omitted = [] }: RestorePlan,
  { installation, warn }: Work,
): Promise<void> {
  const { database: main } = installation.settings;
  const tables = await session.rows(
    "SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, LOWER(ENGINE) AS cause FROM information_schema.TABLES WHERE FIND_IN_SET(TABLE_SCHEMA, ?) AND ENGINE IN ('MEMORY', 'CSV')",
    [(await listDatabases(session, main)).join()],
  );
  const added = tables
    .map(({ db, name, cause }) => ({ schema: String(db), name: String(name), cause: String(cause) }))
    .filter((table) => !isOmitted(table, omitted, main))
    .map(({ schema, name, cause }) => ({
      table: name,
      database: schema === main ? undefined : schema,
      cause,
    }));
  for (const line of describeOmitted(added, false)) warn(line);
}
