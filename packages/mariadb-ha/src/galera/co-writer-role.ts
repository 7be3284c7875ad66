/**
 * The role that makes every synced member writable with `writers: all`. Galera's certification keeps their transactions apart, and
 * causal reads make a member that lags or was frozen wait, so this role needs no lease of its own. It has its own loop and session,
 * so that a failover, which can block the member's other roles for seconds, cuts no connection to this server.
 */
import { messageOf, sleep } from '@holdfast/base';
import { isFatal, type ServerSession } from '@holdfast/mariadb';
import { SYNC_TABLE_PRIVILEGES } from '@holdfast/mariadb/accounts';
import { connectionsExcept, killConnections } from '../cluster/connections.ts';
import type { CoWriterHealth } from '../cluster/member.ts';
import type { GaleraDependencies } from './dependencies.ts';
import { durablePosition, readWsrepStatus, type WsrepStatus } from './wsrep-status.ts';

/** All values are in ms. */
const TIMING = {
  reconcile: 100,
  response: 5_000,
  /** A server that takes longer than this to report its status gets no clients. */
  unresponsive: 1_000,
  /** How often `flushed` advances. */
  flush: 1_000,
} as const;

export class CoWriterRole {
  readonly #deps: GaleraDependencies;
  #session: ServerSession | undefined;
  #status: WsrepStatus | undefined;
  /** When the status query was sent that is still waiting for its response. */
  #sentAt: number | undefined;
  /** The fingerprint of the tables on which the services have their privileges. */
  #tables: string | undefined;
  /** The server is writable because of this role. */
  isOpen = false;
  /** A position that survives a crash, which the primary records in the lease. */
  flushed: string | undefined;
  #flushedAt = -Infinity;
  problem: string | undefined;

  constructor(deps: GaleraDependencies) {
    this.#deps = deps;
  }

  /** Whether every member should accept writes now. */
  get isDesired(): boolean {
    return this.#deps.isMultiPrimary && this.#deps.keeper.lease?.writers === 'all';
  }

  /** A donor lags behind, so it gets no new connections. */
  get health(): CoWriterHealth {
    const { clock, keeper, server } = this.#deps;
    const hangs = clock() - (this.#sentAt ?? Infinity) > keeper.stretch(TIMING.unresponsive);
    if (!this.isOpen || !this.isDesired || !server.process.isRunning || hangs) return 'down';
    if (this.#status?.isSynced === true) return 'up';
    return this.#status?.isDonor === true ? 'draining' : 'down';
  }

  /**
   * Runs until the signal is aborted.
   * @param hasJoined returns whether the member has a server that has responded since its start
   */
  async run(hasJoined: () => boolean, signal: AbortSignal): Promise<void> {
    const { keeper, isMultiPrimary } = this.#deps;
    if (!isMultiPrimary) return;
    while (!signal.aborted) {
      if (hasJoined()) await this.#reconcile().catch((error: unknown) => this.#failed(error));
      await sleep(keeper.relax(TIMING.reconcile), signal);
    }
    this.#disconnect();
  }

  /** Called when the server has exited. The next one starts read-only. */
  onExited(): void {
    this.isOpen = false;
    this.#tables = undefined;
    this.flushed = undefined;
    this.problem = undefined;
    this.#disconnect();
  }

  async #reconcile(): Promise<void> {
    const { server, admin, keeper, clock, self } = this.#deps;
    this.#sentAt = clock();
    this.#session ??= await server.process.connect(admin, keeper.stretch(TIMING.response));
    const session = this.#session;
    const status = await readWsrepStatus(session);
    this.#status = status;
    this.#sentAt = undefined;
    if (this.isDesired && status.isSynced && this.#isKnown) await this.#open(session);
    else if (!this.isDesired && this.isOpen && keeper.lease?.primary !== self.id) await this.#close(session);
    await this.#flush(session, status);
    this.problem = undefined;
  }

  /** A failed status query is left to the member's own loop, which reports a server that does not respond. */
  #failed(error: unknown): void {
    const problem = this.#sentAt !== undefined ? undefined : `it can't accept writes: ${messageOf(error)}`;
    if (problem !== undefined && problem !== this.problem) this.#deps.log(problem, 'warn');
    this.problem = problem;
    this.#disconnect();
  }

  /** The lease names a member before its first write, so that after a crash of all servers nobody waits for one that has never written. */
  get #isKnown(): boolean {
    const { keeper, self } = this.#deps;
    return keeper.lease?.flushed[self.id] !== undefined;
  }

  async #flush(session: ServerSession, status: WsrepStatus): Promise<void> {
    const { clock } = this.#deps;
    if (!(this.isOpen || this.isDesired) || !status.isSynced || clock() - this.#flushedAt < TIMING.flush)
      return;
    this.#flushedAt = clock();
    this.flushed = (await durablePosition(session, status)) ?? undefined;
  }

  async #open(session: ServerSession): Promise<void> {
    const { server, log } = this.#deps;
    // The migrator grants the privileges on new tables only on the server that it is connected to.
    const tables = await server.tablesFingerprint();
    if (tables !== this.#tables) await session.run(SYNC_TABLE_PRIVILEGES);
    this.#tables = tables;
    // This is checked every time, because a step-down that began earlier may have made the server read-only.
    if ((await session.text('@@read_only + 0')) !== '0') await session.run('SET GLOBAL read_only = 0');
    if (!this.isOpen) log('accepts writes together with the other members');
    this.isOpen = true;
  }

  /** A server that hangs while becoming read-only stops applying writes, so it is killed and rejoins. */
  async #close(session: ServerSession): Promise<void> {
    const { server, admin, log } = this.#deps;
    await killConnections(session, await connectionsExcept(session, [admin.user]));
    try {
      await session.run('SET STATEMENT lock_wait_timeout = 1 FOR SET GLOBAL read_only = 1');
    } catch (error) {
      if (!isFatal(error)) return;
      log(`kills its server: it does not become read-only (${messageOf(error)})`, 'error');
      return server.process.kill();
    }
    this.isOpen = false;
    log('leaves the writes to the primary');
  }

  #disconnect(): void {
    this.#session?.close();
    this.#session = undefined;
    this.#status = undefined;
  }
}
