/**
 * Watches the tables of a member's server. It warns about unsafe tables, and holds back a topology change that they
 * rule out.
 */
import type { SeveralServers } from '../../app/several-servers.ts';
import { sleep, untilTick } from '../../base/sleep.ts';
import type { MaintenanceDependencies } from '../cluster/maintenance.ts';
import type { MemberState } from '../cluster/member.ts';
import { tablesFingerprint } from './tables-fingerprint.ts';
import { serverPaths } from '../server/server-config.ts';
import { tolerateMemoryTables } from './memory-tables.ts';
import { tablesIn, tablesQuery } from './read-tables.ts';
import { resendMemoryTable } from './resend-memory-tables.ts';
import { changeRefusal, tableWarnings, type TableFacts } from './table-safety.ts';

export interface TableWatchDependencies extends MaintenanceDependencies {
  readonly database: string;
  readonly isPrimary: () => boolean;
  /**
   * Returns each other member's state, or undefined for one that does not respond. Without it MEMORY tables are not
   * resent.
   */
  readonly others?: () => Promise<readonly (MemberState | undefined)[]>;
}

const POLL_MS = 1_000;

export class TableWatch {
  readonly #deps: TableWatchDependencies;
  #tables: readonly TableFacts[] = [];
  /** The state of the data folder when the tables were read. While it stays the same, the server is not queried. */
  #mark: string | undefined;
  /** Why the pending topology change is held back. */
  #refusal: string | undefined;
  /** For each MEMORY table, the run ids of the replicas that have its rows from this primary. */
  readonly #sent = new Map<string, readonly string[]>();

  constructor(deps: TableWatchDependencies) {
    this.#deps = deps;
  }

  get warnings(): readonly string[] {
    const [topology, isPrimary] = [this.#deps.topology(), this.#deps.isPrimary()];
    const held = isPrimary && this.#refusal !== undefined ? [this.#refusal] : [];
    return [...held, ...tableWarnings(this.#tables, { topology, isPrimary })];
  }

  /** Runs until the signal is aborted, and never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      // A failure here, such as a locked table, is retried at the next poll.
      if (await this.#refresh()) await this.#resendMemoryTables().catch(() => undefined);
      await sleep(untilTick(POLL_MS), signal);
    }
  }

  /** Returns whether the primary may lead a change to this topology. */
  async allows(topology: SeveralServers): Promise<boolean> {
    if (!(await this.#refresh())) return false;
    const refusal = changeRefusal(this.#tables, topology);
    if (refusal !== undefined && refusal !== this.#refusal) this.#deps.log(refusal, 'warn');
    this.#refusal = refusal;
    return refusal === undefined;
  }

  /** @returns whether the tables are known, which they are not while the server is down or being cloned */
  async #refresh(): Promise<boolean> {
    try {
      const mark = await tablesFingerprint(serverPaths(this.#deps.folder).data);
      if (mark !== this.#mark) [this.#tables, this.#mark] = [await this.#read(), mark];
      return true;
    } catch {
      return false;
    }
  }

  async #resendMemoryTables(): Promise<void> {
    const { connect, database, topology, isPrimary, others } = this.#deps;
    const tables = this.#tables.filter(({ engine }) => engine === 'MEMORY');
    if (topology() !== 'replication' || !isPrimary() || tables.length === 0) return this.#sent.clear();
    const replicas = ((await others?.()) ?? []).flatMap((state) =>
      state?.applies === true && state.life !== undefined ? [state.life] : [],
    );
    for (const { name } of tables) {
      if (replicas.every((run) => this.#sent.get(name)?.includes(run))) continue;
      const session = await connect();
      await resendMemoryTable(session, database, name).finally(() => session.close());
      this.#sent.set(name, replicas);
    }
  }

  async #read(): Promise<TableFacts[]> {
    const { connect, database, topology } = this.#deps;
    const session = await connect();
    try {
      const tables = tablesIn(await session.rows(tablesQuery(database)));
      // The primary needs it too, because it may become a replica without a restart.
      if (topology() === 'replication' && tables.some(({ engine }) => engine === 'MEMORY'))
        await tolerateMemoryTables(session);
      return tables;
    } finally {
      session.close();
    }
  }
}
