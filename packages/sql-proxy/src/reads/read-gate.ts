/** Holds a session's commands back until its replica has passed the read barrier for them. */
import { keepingResults, REQUEST_REPORT, type Placement } from '../moving/keep-results.ts';
import { COMMAND } from '../protocol/packets.ts';
import type { ClientCommand } from '../read-command.ts';
import { needsBarrier, type Route } from '../routing/route-table.ts';
import type { ServerConnection } from '../server-connection.ts';
import type { SessionState } from '../state/session-state.ts';
import type { Statement } from '../state/statement-traits.ts';
import { BARRIER_TIMING } from './read-barrier.ts';

/** A session that cannot leave a replica which is behind waits for this many ms. Its own locks may be what holds the replica up. */
const LONGEST_WAIT = 5_000;

/**
 * - `open`: the command may be sent.
 * - `closed`: the answer is on its way.
 * - `delayed`: the answer is late or was no, so the session counts as waiting for a server.
 * - `check-snapshot`: the session must call `checkSnapshot`.
 * - `give-up`: the session must leave its server, whatever it loses.
 */
export type GateState = 'open' | 'closed' | 'delayed' | 'check-snapshot' | 'give-up';

export interface GateOptions {
  readonly route: Route;
  readonly pass: () => Promise<boolean>;
  /** Called when the barrier has been passed, and when an attempt has failed. */
  readonly onOpen: () => void;
  readonly onDelay: () => void;
  readonly clock: () => number;
}

interface Passage {
  readonly command: ClientCommand;
  readonly since: number;
  state: 'due' | 'asked' | 'passed';
  hasCheckedSnapshot: boolean;
}

/** It belongs to one connection to a server, so a command that is sent again elsewhere passes the barrier again. */
export class ReadGate {
  readonly #options: GateOptions;
  #passage: Passage | undefined;

  constructor(options: GateOptions) {
    this.#options = options;
  }

  /** Called for a command whenever the session would send it. A failed attempt is repeated at the next call. */
  stateFor(command: ClientCommand, isInTransaction: boolean): GateState {
    const { route, clock } = this.#options;
    if (!needsBarrier(route) || !mayRead(command)) return 'open';
    if (this.#passage?.command !== command)
      this.#passage = { command, since: clock(), state: 'due', hasCheckedSnapshot: false };
    const passage = this.#passage;
    if (passage.state === 'passed') return 'open';
    const waited = clock() - passage.since;
    const isLate = waited > BARRIER_TIMING.patience;
    if (isInTransaction && (route.isBehind || isLate) && !passage.hasCheckedSnapshot) return 'check-snapshot';
    if (route.isBehind && waited > LONGEST_WAIT) return 'give-up';
    if (passage.state === 'due') this.#ask(passage);
    return isLate || route.isBehind ? 'delayed' : 'closed';
  }

  /**
   * Lets the command through if its transaction reads from a snapshot, to which waiting would add nothing. Otherwise a transaction would
   * wait for a schema change that waits for the transaction.
   */
  async checkSnapshot(placement: Placement): Promise<void> {
    const passage = this.#passage;
    if (passage === undefined) return;
    passage.hasCheckedSnapshot = true;
    if (await keepingResults(placement, () => hasSnapshot(placement.server, placement.state)))
      passage.state = 'passed';
  }

  #ask(passage: Passage): void {
    const { pass, onOpen, onDelay } = this.#options;
    passage.state = 'asked';
    void pass().then((hasPassed) => {
      if (passage.state === 'passed' || passage !== this.#passage) return;
      passage.state = hasPassed ? 'passed' : 'due';
      if (hasPassed) onOpen();
      else onDelay();
    });
  }
}

/** @param state the session's, if this is the connection that has it */
export async function hasSnapshot(server: ServerConnection, state?: SessionState): Promise<boolean> {
  const [{ result }, [isolation]] = await Promise.all([
    server.query(REQUEST_REPORT),
    server.row("SELECT CAST(@@tx_isolation = 'REPEATABLE-READ' AS BINARY) LIMIT 1"),
  ]);
  if (result.report === undefined) return false;
  state?.onReport(result.report, false);
  const { readsOnlySnapshot = false, characteristics = '' } = result.report;
  const own = /ISOLATION LEVEL (\w+)/.exec(characteristics)?.[1];
  return readsOnlySnapshot && (own === undefined ? isolation === '1' : own === 'REPEATABLE');
}

/** A `PREPARE` counts, because its table may be new. */
export function mayRead({ code, traits }: ClientCommand): boolean {
  return traits?.statements.some(mayReadData) ?? (code === COMMAND.prepare || code === COMMAND.fieldList);
}

function mayReadData({ kind, piece }: Statement): boolean {
  if (kind === 'begin') return piece?.code.includes('snapshot') === true;
  return !['setting', 'next-transaction', 'commit', 'rollback', 'kill'].includes(kind);
}
