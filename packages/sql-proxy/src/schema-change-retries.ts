/**
 * Makes the schema changes of `migrations.run` wait in short attempts, instead of holding up a table's readers. The proxy sends each
 * attempt, so none follows after the client or the proxy has gone.
 */
import { attemptSql, PAUSE_SECONDS, pauseSql } from '@holdfast/mariadb/activity';
import { command, COMMAND, type ServerError } from './protocol/packets.ts';
import { INTERRUPTED } from './proxy-errors.ts';
import type { ClientCommand } from './read-command.ts';
import type { ServerConnection } from './server-connection.ts';
import type { SessionState } from './state/session-state.ts';
import type { Statement } from './state/statement-traits.ts';
import { valuesSql } from './state/system-variables.ts';

/** They need an exclusive lock on a table that exists, return no rows, and have done nothing if they time out. */
const LOCKS_TABLE =
  /^(?:alter (?:online )?(?:ignore )?table|rename tables?|truncate|drop (?:tables?|index|view|trigger)|create (?:or replace )?(?:(?:unique|fulltext|spatial) )?(?:index|trigger))\b/;
const IS_EXCLUDED = /\b(?:nowait|wait \d+|(?:analyze|check|optimize|repair) partition)\b/;
const LOCK_WAIT_TIMEOUT = 1205;

function locksTable({ kind, piece }: Statement): boolean {
  return (
    kind === 'other' && piece !== undefined && LOCKS_TABLE.test(piece.code) && !IS_EXCLUDED.test(piece.code)
  );
}

/** A query has the same response as the execution of a prepared schema change, if no setting has changed since its prepare. */
export function retriesFor(
  { traits, statement, rewritten }: ClientCommand,
  state: SessionState,
): SchemaChangeRetries | undefined {
  const isQuery =
    statement === undefined || (!statement.hasParameters && state.settings.endsAt(statement.settings));
  const isRetried = isQuery && rewritten === undefined && traits?.statements.some(locksTable) === true;
  return isRetried ? new SchemaChangeRetries(traits.statements) : undefined;
}

export class SchemaChangeRetries {
  readonly #statements: readonly Statement[];
  /** The statement that is blocked, and when its first attempt began. */
  #blocked = { index: 0, since: 0 };

  constructor(statements: readonly Statement[]) {
    this.#statements = statements;
  }

  /** Returns the command from this statement on. */
  attempt(index: number): Buffer {
    const texts = this.#statements.slice(index).map((statement) => {
      const sql = statement.piece?.sql ?? '';
      return locksTable(statement) ? attemptSql(Buffer.from(sql, 'latin1')) : sql;
    });
    return command(COMMAND.query, texts.join(';'));
  }

  isRetried(index: number, { code }: ServerError): boolean {
    const statement = this.#statements[index];
    return code === LOCK_WAIT_TIMEOUT && statement !== undefined && locksTable(statement);
  }

  /** @returns the error that ends the command, if the session's own `lock_wait_timeout` is over or somebody has cancelled it */
  async pause(
    server: ServerConnection,
    index: number,
    timeout: ServerError,
  ): Promise<ServerError | undefined> {
    if (this.#blocked.index !== index || this.#blocked.since === 0)
      this.#blocked = { index, since: performance.now() - 1_000 * PAUSE_SECONDS };
    const [seconds] = await server.row(valuesSql(['@@lock_wait_timeout']));
    if ((performance.now() - this.#blocked.since) / 1_000 + PAUSE_SECONDS > Number(seconds)) return timeout;
    const blocked = Buffer.from(this.#statements[index]?.piece?.sql ?? '', 'latin1');
    // `DO` turns the error of a `KILL QUERY` into a warning.
    const { result } = await server.query(pauseSql(blocked, PAUSE_SECONDS));
    return result.warnings > 0 ? INTERRUPTED : undefined;
  }
}
