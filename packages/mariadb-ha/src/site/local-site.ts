/** The `SiteServer` of a server whose files and socket are at hand. */
import pLimit from 'p-limit';
import { OperationError } from '@holdfast/base';
import { errorNumber, listDatabases, retryWhilePaused, ServerSession } from '@holdfast/mariadb';
import type { Account } from '@holdfast/mariadb/accounts';
import { quotedName } from '@holdfast/mariadb/sql';
import { holdTable } from '@holdfast/mariadb/tables';
import {
  createPositionSql,
  hasPositionTable,
  isFenced,
  POSITION_TABLE,
  SERVER_ERROR,
  setFence,
} from './fence.ts';
import { serverPaths } from '../server/server-config.ts';
import type { ApplyRequest, PositionRequest, SiteServer, StoredPosition } from '../backup/backup-server.ts';
import type { Readable } from 'node:stream';
import { join } from 'node:path';
import { keepLocal, readEvents, reloadEvent, writeStatus } from '../events/event-sql.ts';
import { readEventHold } from '../events/event-hold.ts';

/** Rows of a table without a key can take this many ms to find. */
const APPLY_TIMEOUT_MS = 6 * 3_600_000;
const QUERY_TIMEOUT_MS = 20_000;

interface SiteDependencies {
  readonly folder: string;
  readonly socketPath: string;
  readonly searchPath: string;
  readonly admin: () => Promise<Account>;
  readonly recordFile?: string | undefined;
  /** See `BackupRole`. */
  readonly role: { readonly isMember: boolean; safeSequence(): Promise<number | undefined> };
}

export class LocalSite implements SiteServer {
  readonly #deps: SiteDependencies;
  /** The fence whose change has been completed, which the variable alone does not show. */
  #completed: boolean | undefined;
  readonly #fencing = pLimit(1);

  constructor(deps: SiteDependencies) {
    this.#deps = deps;
  }

  fence({ isClosed }: Parameters<SiteServer['fence']>[0]): Promise<boolean> {
    return this.#fencing(() =>
      this.#withSession(async (session) => {
        const wasClosed = await isFenced(session);
        if (isClosed === undefined) return wasClosed;
        if (wasClosed === isClosed && (this.#completed ?? false) === isClosed) return isClosed;
        this.#completed = !isClosed;
        const { role, recordFile } = this.#deps;
        await setFence(session, isClosed, !role.isMember && readEventHold(recordFile) === undefined);
        this.#completed = isClosed;
        return this.#completed;
      }),
    );
  }

  position({ database, set, statements = [] }: PositionRequest): Promise<StoredPosition> {
    const { data } = serverPaths(this.#deps.folder);
    return this.#onPrimary(async (session) => {
      await session.run(`USE ${quotedName(database)}`);
      for (const sql of [...statements, ...(typeof set === 'string' ? createPositionSql(set) : [])])
        await retryWhilePaused(() => session.run(sql));

      const [row] = hasPositionTable(data)
        ? await session.rows(`SELECT position FROM ${POSITION_TABLE}`)
        : [];
      if (set === null && row !== undefined) {
        if (!this.#deps.role.isMember) await disablePastEvents(session);
        await session.run(`DELETE FROM ${POSITION_TABLE}`);
      }
      const tables: unknown[] = [];
      for (const name of await listDatabases(session, database))
        for (const table of await session.rows(`SHOW TABLES FROM ${quotedName(name)}`))
          tables.push(...Object.values(table));
      return {
        position: row && String(row['position']),
        isEmpty: tables.length === 0,
        isHeld: tables.includes(holdTable),
      };
    });
  }

  apply(request: ApplyRequest, events: Readable, signal: AbortSignal): Promise<void> {
    const { folder, admin, searchPath, socketPath } = this.#deps;
    return this.#onPrimary(async (session) => {
      if (!(await isFenced(session))) throw new OperationError('it still takes writes of the application');
      const target = {
        session,
        socketPath,
        searchPath,
        scratch: join(folder, 'temporary'),
        admin: await admin(),
        requirePrimary: () => this.#requirePrimary(),
      };
      await (await import('./log-applier.ts')).applyLog(events, request, target, signal).catch(withoutValues);
    }, APPLY_TIMEOUT_MS);
  }

  /** The administrator could write to a replica too. On Galera, this also waits for the writes of other servers. */
  async #onPrimary<Result>(
    work: (session: ServerSession) => Promise<Result>,
    timeout?: number,
  ): Promise<Result> {
    await this.#requirePrimary();
    return this.#withSession(async (session) => {
      if ((await session.rows("SHOW VARIABLES WHERE Variable_name = 'wsrep_on' AND Value = 'ON'")).length > 0)
        await session.run('SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1');
      await session.run('SET SESSION max_statement_time = 0');
      return work(session);
    }, timeout);
  }

  async #requirePrimary(): Promise<void> {
    if ((await this.#deps.role.safeSequence()) === undefined)
      throw new OperationError('it is no longer the primary');
  }

  async #withSession<Result>(
    work: (session: ServerSession) => Promise<Result>,
    timeout = QUERY_TIMEOUT_MS,
  ): Promise<Result> {
    const session = await ServerSession.open(this.#deps.socketPath, await this.#deps.admin(), timeout);
    return work(session).finally(() => session.end());
  }
}

/** Only the server that ran a one-time event stores that it did. A member's agent does this itself. */
async function disablePastEvents(session: ServerSession): Promise<void> {
  await keepLocal(session, false);
  for (const event of await readEvents(session)) {
    if (!event.isOver || event.status !== 'ENABLED') continue;
    await writeStatus(session, { ...event, status: 'DISABLED' });
    await reloadEvent(session, event);
  }
}

/** MariaDB's own text can quote a row, and this ends up in the status. */
function withoutValues(error: unknown): never {
  const number = errorNumber(error);
  throw number === undefined ? error : new OperationError(`${SERVER_ERROR} ${number}`);
}
