/**
 * Lets a replica commit without flushing, because no promise rests on its disk: it acknowledges from its unsynced relay log anyway. A
 * server starts with full flushing, and returns to it before it takes the lease. See relaxed-run.ts for what a crash then means.
 */
import type { ServerSession } from '@holdfast/mariadb';
import { judgeRelaxedRun, stateAfter, type RecoveredData, type RelaxedRun } from '../recovery/relaxed-run.ts';
import { FLUSH_EVERY_COMMIT, FLUSH_REDO_LOG, RELAX_FLUSHING } from '../server/flushing.ts';
import type { ReplicationDependencies } from './dependencies.ts';
import { sequenceOf } from './gtid.ts';

/** For this many ms, a member with a new binary log lets the others catch up before it becomes their upstream. */
const NEW_LOG = 30_000;
/** The interval between looks for schema changes, in ms. */
const INTERVAL = 900;

export class ReplicaFlushing {
  readonly #deps: Pick<ReplicationDependencies, 'server' | 'log' | 'clock'>;
  /** The server may be relaxed, and the fingerprint of the tables that the record has. */
  #isRelaxed = false;
  #recorded: string | undefined;
  /** Another fingerprint, and the position when it was first seen. */
  #seen: Pick<RelaxedRun, 'tables' | 'sequence'> | undefined;
  #lookedAt = -Infinity;
  #newLog: { readonly after: string; readonly at: number } | undefined;

  constructor(deps: Pick<ReplicationDependencies, 'server' | 'log' | 'clock'>) {
    this.#deps = deps;
  }

  /** The position after which its binary log begins, if a crash has just cost it the former one. */
  get logBegins(): string | undefined {
    const { after, at = 0 } = this.#newLog ?? {};
    return this.#deps.clock() - at < NEW_LOG ? after : undefined;
  }

  /**
   * Makes the position of a server that has just started true. It must precede every use of that position.
   * @returns whether the last run lost unsynced pages
   */
  async recover(session: ServerSession): Promise<boolean> {
    const { server } = this.#deps;
    this.#isRelaxed = false;
    this.#recorded = undefined;
    this.#seen = undefined;
    this.#newLog = undefined;
    const [run, { history }] = await Promise.all([server.relaxed.read(), server.describe()]);
    const verdict =
      run !== undefined && run.history === history
        ? judgeRelaxedRun(run, await this.#recoveredData(session))
        : 'intact';
    if (verdict === 'wrong-log') await this.#beginNewLog(session);
    if (run !== undefined && typeof verdict === 'object') {
      await server.relaxed.write({ ...run, ...verdict });
      server.noteDamage(verdict.damage);
    } else if (run !== undefined) {
      await session.run(FLUSH_REDO_LOG);
      await server.relaxed.clear();
    }
    return verdict === 'wrong-log';
  }

  async #recoveredData(session: ServerSession): Promise<RecoveredData> {
    return {
      ...(await this.#deps.server.relaxed.now()),
      serverId: Number(await session.text('@@server_id')),
      applied: await session.text('@@gtid_slave_pos'),
      logged: await session.text('@@gtid_binlog_pos'),
    };
  }

  async #beginNewLog(session: ServerSession): Promise<void> {
    const { server, log, clock } = this.#deps;
    const after = await session.text('@@gtid_slave_pos');
    const state = stateAfter(after, await session.text('@@gtid_binlog_state'));
    await server.relaxed.onNewLog();
    await session.run('RESET MASTER');
    await session.rows('SET GLOBAL gtid_binlog_state = ?', [state]);
    this.#newLog = { after, at: clock() };
    log(
      `begins a new binary log after ${after}, because a crash left the former one ahead of its data or behind it`,
    );
  }

  /** Relaxes a server that applies, and keeps the record up to date with its schema changes. */
  async relax(session: ServerSession): Promise<void> {
    const { server, clock } = this.#deps;
    if (clock() - this.#lookedAt < INTERVAL) return;
    this.#lookedAt = clock();
    const now = await server.relaxed.now();
    if (now.tables !== this.#recorded) await this.#record(session, now);
  }

  async #record(
    session: ServerSession,
    { boot, tables }: Pick<RelaxedRun, 'boot' | 'tables'>,
  ): Promise<void> {
    const { server } = this.#deps;
    const sequence = sequenceOf(await session.text('@@gtid_slave_pos'));
    if (this.#seen?.tables !== tables) this.#seen = { tables, sequence };
    const { history, damage } = await server.describe();
    // Only a later position proves that the schema change which made this fingerprint has stored its own.
    if (sequence <= this.#seen.sequence || history === undefined || damage !== undefined) return;
    // A full disk would block the flush. The former record stays, which at worst costs a clone.
    if (!(await server.hasRoom())) return;
    this.#isRelaxed = true;
    await session.run(FLUSH_REDO_LOG);
    const hasSingleThread = (await session.text('@@slave_parallel_threads')) === '0';
    await server.relaxed.write({ history, boot, tables, sequence, hasSingleThread });
    await session.run(RELAX_FLUSHING);
    this.#recorded = tables;
  }

  /** Makes all that a relaxed server has applied durable, and all that it commits from now on. */
  async harden(session: ServerSession): Promise<void> {
    this.#recorded = undefined;
    this.#seen = undefined;
    if (!this.#isRelaxed) return;
    await session.run(FLUSH_EVERY_COMMIT, FLUSH_REDO_LOG);
    await this.#deps.server.relaxed.clear();
    this.#isRelaxed = false;
  }
}
