/** Connections to a shadow on which migrations are linted. */

import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { SeveralServers } from '../../app/several-servers.ts';
import { restoreSession, type SessionSettings } from '../connect.ts';
import type { LockedRows } from '../locked-rows.ts';
import type { Statement } from '../migration-set.ts';
import type { ShadowServer } from '../shadow/shadow-server.ts';
import type { TableSizes } from '../table-sizes.ts';

export interface Connections {
  /** Runs the migrations. */
  readonly migrator: Connection;
  /** Sends what the running version sends; takes several statements at once. */
  readonly application: Connection;
}

export interface LintPlace extends Connections {
  readonly database: string;
  /** What each file begins with. */
  readonly session: SessionSettings;
  /** Of the live tables; none when no database is known. */
  readonly sizes?: TableSizes;
  /** A schema change stops all writes of a Galera cluster; see live-settings.ts. */
  readonly stopsCluster?: boolean;
  /** Tables are judged for it; they are not for a single or an external server. */
  readonly topology?: SeveralServers | undefined;
  /** Tables whose rows are made up. */
  readonly madeUp?: readonly string[];
  /** It is not known what is applied: a version may run before each file. */
  readonly isAnyApplied?: boolean;
  /** What pending statements lock, as far as the live server can tell. */
  readonly locked?: ReadonlyMap<Statement, LockedRows | undefined>;
  readonly signal: AbortSignal;
}

/** The migrations run so long after what the running version sends, in s: a changed time is seen. */
const laterSeconds = 3_600;
/** How long one statement may take on the shadow, in s. */
const statementSeconds = 60;

/** For both, the time stands still, so that two runs of a statement see the same. */
export async function openConnections(shadow: ShadowServer, session: SessionSettings): Promise<Connections> {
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
