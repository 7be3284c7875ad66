/** Lets the proxy run its own statements in a client's session, without a trace in `ROW_COUNT()`, `FOUND_ROWS()` and the like. */
import { COMMAND, integer, packet } from '../protocol/packets.ts';
import type { OwnResponse, ServerConnection } from '../server-connection.ts';
import type { Reported } from '../state/last-results.ts';
import type { SessionState } from '../state/session-state.ts';
import { valuesSql } from '../state/system-variables.ts';
import { unlimited } from './server-catalog.ts';

/** A session on a server. */
export interface Placement {
  readonly server: ServerConnection;
  readonly state: SessionState;
  readonly allowsMultiStatements: boolean;
}

/** Assigning the variable makes the server report the next transaction, and any change that it has withheld. */
export const REQUEST_REPORT = 'SET @@session_track_transaction_info = @@session_track_transaction_info';
/** Unlike `SELECT`, this leaves `FOUND_ROWS()` as it is. It reads no table, which would clear the warnings. */
const READ_RESULTS = valuesSql([
  'ROW_COUNT(), FOUND_ROWS(), LAST_INSERT_ID(), @@last_gtid, @@warning_count, @@error_count',
  "IFNULL(NULLIF(@@character_set_results, _latin1'binary'), _latin1'utf8mb3'), @@timestamp, @@collation_database",
]);

/** What has to be read before any other statement of the proxy's, along with the results. */
export interface FirstReading extends Reported {
  readonly timestamp: string;
  /** A call of the proxy's procedures resets it to that of the schema. */
  readonly collationOfDatabase: string;
}

/** It changes only `ROW_COUNT()`, to -1. */
export async function readResults({ server, state }: Placement): Promise<FirstReading> {
  const reported = await reportedBy(server);
  state.results.onReport(reported);
  return reported;
}

export async function reportedBy(server: ServerConnection): Promise<FirstReading> {
  const values = ((await server.row(READ_RESULTS))[0] ?? '').split('\0').values();
  const next = (): string => values.next().value ?? '';
  const counts = { rowCount: Number(next()), foundRows: Number(next()), insertId: next(), lastGtid: next() };
  const warnings = { count: Number(next()), errors: Number(next()), characterSet: next() };
  const rows = warnings.count === 0 ? [] : await server.rows('SHOW WARNINGS LIMIT 65535');
  const reported = { ...counts, warnings: { ...warnings, rows } };
  return { ...reported, timestamp: next(), collationOfDatabase: `_latin1'${next()}'` };
}

/** Returns the session's status, and leaves -1 in `ROW_COUNT()` as an error does. It also sets the option, which a new login lacks. */
export function requestStatus({ server, allowsMultiStatements }: Placement): Promise<OwnResponse> {
  return server.request(packet(0, integer(COMMAND.setOption, 1), integer(allowsMultiStatements ? 0 : 1, 2)));
}

/**
 * Gives the server the results that were last read.
 * @param which `rowCount` is enough if the proxy has done nothing but read them
 */
export async function restoreResults(placement: Placement, which: 'all' | 'rowCount' = 'all'): Promise<void> {
  const { server, state } = placement;
  const { results, nextTransaction } = state;
  if (which === 'rowCount' && results.rowCount <= 0) {
    if (results.rowCount === 0) await server.query('DO 0');
    return;
  }
  const settings = which === 'all' ? nextTransaction.split(';').filter(Boolean) : [];
  const restoring = [...settings, unlimited(results.restoreSql(which))];
  // The end of a `SET STATEMENT` is reported with a later response. Fetching that report would reset a row count.
  if (results.rowCount > 0) state.expectFalseReport();
  else restoring.push(REQUEST_REPORT);
  await Promise.all([
    ...restoring.map((sql) => server.query(sql)),
    results.rowCount === -1 && requestStatus(placement),
  ]);
}

export async function keepingResults<T>(placement: Placement, work: () => Promise<T>): Promise<T> {
  await readResults(placement);
  return work().finally(() => restoreResults(placement));
}
