/** A member's part in the comparison of the servers: it answers the primary, and does the comparing while it is the primary itself. */
import { OperationError, sleep, type Log } from '@holdfast/base';
import type { SeveralServers } from '@holdfast/mariadb/options';
import type { LeaseKeeper } from '../cluster/lease-keeper.ts';
import type { DatabaseLease } from '../cluster/lease.ts';
import type { MemberState } from '../cluster/member.ts';
import type { Agreement } from '../cluster/switchover-gate.ts';
import type { PollPause } from '../server/idle-polling.ts';
import { serverPaths } from '../server/server-config.ts';
import { tablesFingerprint } from '../tables/tables-fingerprint.ts';
import { Comparer } from './comparer.ts';
import { ComparingSession } from './comparing-session.ts';
import { OwnCopy, type OwnCopyDependencies } from './own-copy.ts';
import { parseReply, type Ask, type Question } from './questions.ts';

/** All values are in ms. */
const TIMING = {
  /** How often a member looks whether it has become the primary, and how often while the lease already names it. */
  follower: 2_000,
  opening: 20,
  /** How often the primary replaces reserved connections that it has lost. */
  reserve: 2_000,
  /** A table without a key is read in one statement, so a question has no timeout. Instead its server is checked this often. */
  check: 5_000,
} as const;

export interface MemberComparisonDependencies extends OwnCopyDependencies {
  readonly self: string;
  readonly schedule: string | undefined;
  /** A change of topology replaces the keeper. */
  readonly keeper: () => LeaseKeeper;
  readonly isPrimary: () => boolean;
  /** The server runs, and its member has nothing to do. */
  readonly isResting: () => boolean;
  readonly pause?: PollPause;
  readonly others: () => readonly string[];
  readonly stateOf: (server: string) => Promise<MemberState | undefined>;
  /** Sends a question to another member's agent, and returns the body of its response. */
  readonly send: (server: string, question: string, signal: AbortSignal) => Promise<string>;
  readonly log: Log;
  readonly clock: () => number;
}

export class MemberComparison {
  readonly own: OwnCopy;
  readonly #deps: MemberComparisonDependencies;
  #comparer: Comparer | undefined;

  constructor(deps: MemberComparisonDependencies) {
    this.#deps = deps;
    this.own = new OwnCopy(deps);
  }

  async agreement(server: string): Promise<Agreement> {
    return (await this.#comparer?.agreement(server)) ?? { kind: 'pending' };
  }

  /** Runs until the signal is aborted, and never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { self, keeper, isPrimary, isResting, topology } = this.#deps;
    while (!signal.aborted) {
      const { lease } = keeper();
      if (lease !== undefined && isPrimary()) await this.#lead(lease, topology(), signal);
      else if (isResting()) this.own.session.reserve();
      const isOpening = keeper().lease?.primary === self && keeper().lease?.state !== 'released';
      await keeper().nextChange(isOpening ? keeper().relax(TIMING.opening) : TIMING.follower, signal);
    }
    this.own.session.close();
  }

  async #lead(lease: DatabaseLease, topology: SeveralServers, signal: AbortSignal): Promise<void> {
    const { folder, connect, keeper, isPrimary } = this.#deps;
    const own = keeper();
    const over = new AbortController();
    const locker = new ComparingSession(connect);
    const probe = new ComparingSession(connect);
    const ended = AbortSignal.any([signal, over.signal]);
    this.#comparer = new Comparer(lease, {
      ...this.#deps,
      keeper: own,
      isOver: () => keeper() !== own,
      topology,
      own: this.own,
      locker,
      probe,
      ask: (server) => ((question: Question) => this.#ask(server, question, ended)) as Ask,
      fingerprint: () => tablesFingerprint(serverPaths(folder).data),
    });
    const reserve = (): void => {
      if (isPrimary()) for (const session of [locker, probe, this.own.session]) session.reserve();
    };
    reserve();
    const reserving = setInterval(reserve, TIMING.reserve);
    await this.#comparer.run(ended);
    clearInterval(reserving);
    this.#comparer = undefined;
    over.abort();
    for (const session of [locker, probe, this.own.session]) session.close();
  }

  async #ask(server: string, question: Question, signal: AbortSignal): Promise<unknown> {
    const over = new AbortController();
    const stop = (): void => over.abort(signal.reason);
    signal.throwIfAborted();
    signal.addEventListener('abort', stop);
    const slow = setTimeout(() => void this.#abortIfHung(server, over), TIMING.check);
    try {
      return parseReply(await this.#deps.send(server, JSON.stringify(question), over.signal));
    } finally {
      clearTimeout(slow);
      signal.removeEventListener('abort', stop);
      over.abort();
    }
  }

  async #abortIfHung(server: string, request: AbortController): Promise<void> {
    for (let misses = 0; !request.signal.aborted; await sleep(TIMING.check, request.signal)) {
      misses = (await this.#deps.stateOf(server))?.life === undefined ? misses + 1 : 0;
      if (misses > 1) request.abort(new OperationError('it does not respond'));
    }
  }
}
