/** The connections to the shadow on which migrations are linted. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { SeveralServers } from '@holdfast/mariadb/options';
import { restoreSession, type SqlSessionSettings } from '../connection/connect.ts';
import type { LockedRows } from '../run/locked-rows.ts';
import type { Statement } from '../files/migration-set.ts';
import type { ShadowServer } from '../shadow/shadow-server.ts';
import type { TableSizes } from '../schema/table-sizes.ts';

export interface LintConnections {
  /** Runs the migrations. */
  readonly migrator: Connection;
  /** Sends the running version's statements. It allows multiple statements. */
  readonly application: Connection;
}

export interface LintContext extends LintConnections {
  readonly database: string;
  /** The session settings that each file starts with. */
  readonly session: SqlSessionSettings;
  /** The sizes of the live tables. They are absent without a live database. */
  readonly sizes?: TableSizes;
  /** Schema changes block all writes of a Galera cluster. See live-settings.ts. */
  readonly stopsCluster?: boolean;
  /** The topology for which tables are checked. They are not checked for a single or an external server. */
  readonly topology?: SeveralServers | undefined;
  /** The tables with synthetic rows. */
  readonly madeUp?: readonly string[];
  /** It is unknown which files are applied, so a version of the application may be running before each file. */
  readonly isAnyApplied?: boolean;
  /** The rows that pending statements would lock, as far as the live server can predict. */
  readonly locked?: ReadonlyMap<Statement, LockedRows | undefined>;
  readonly signal: AbortSignal;
}

/** Migrations run this many seconds after the recorded statements, so that a changed timestamp is noticed. */
const laterSeconds = 3_600;
/** The timeout of one statement on the shadow, in seconds. */
const statementSeconds = 60;

/** Opens both connections with a frozen clock, so that two runs of a statement see the same time. */
export async function openConnections(
  shadow: ShadowServer,
  session: SqlSessionSettings,
): Promise<LintConnections> {
  const migrator = await shadow.connect();
  const application = await shadow.connect({ multipleStatements: true });
  const [[row = {}]] = await migrator.query<RowDataPacket[]>('SELECT UNIX_TIMESTAMP() AS now');
  const now = Number((row as Record<string, unknown>)['now']);
  await restoreSession(application, { ...session, max_statement_time: statementSeconds });
  await application.query('SET SESSION timestamp = ?', [now]);
  await migrator.query('SET SESSION timestamp = ?, SESSION max_statement_time = ?', [
    now + laterSeconds,
    statementSeconds,
  ]);
  return { migrator, application };
}
