/**
 * Runs the harmless reads of a session with `spreadReads` on a replica. The session itself stays on the primary, with all of its state, so
 * whatever goes wrong before the client has got an answer, the primary can still give it.
 */
import { statementShape } from '@holdfast/mariadb/activity';
import { readResults, restoreResults, type Placement } from '../moving/keep-results.ts';
import { withOwnConnection } from '../own-connection.ts';
import { ServerError, STATUS } from '../protocol/packets.ts';
import { CannotContinue } from '../proxy-errors.ts';
import type { ClientCommand } from '../read-command.ts';
import { hasSnapshot } from '../reads/read-gate.ts';
import type { RunningCommand } from '../running-command.ts';
import { ServerLost } from '../server-connection.ts';
import type { SessionHost, SessionView } from '../session-host.ts';
import type { PreparedStatement } from '../state/prepared-statement.ts';
import type { Result } from '../state/result-reads.ts';
import type { Statement, StatementKind } from '../state/statement-traits.ts';
import { LeftResults } from './left-results.ts';
import type { Place, Reason } from './places.ts';
import { ReplicaChoice } from './replica-choice.ts';
import type { ReplicaLink } from './replica-link.ts';
import type { SpreadAccount } from './spread-account.ts';
import {
  mayBeginWriting,
  mayReadSnapshot,
  reasonInCatalog,
  reasonInCommand,
  reasonInSession,
  sqlOf,
} from './why-primary.ts';

/** A read-only transaction. It is always open on the primary too, which gives the client its status. */
interface Transaction {
  /** The shape of its first read. Until that, it has no snapshot anywhere. */
  beginning?: string;
  /** The connection on which it is open, if it reads on a replica. */
  link?: ReplicaLink | undefined;
  /** The client has got rows from a snapshot on the replica. */
  isBound?: boolean;
  hasSnapshot?: boolean;
  hasNeededPrimary?: boolean;
}

/** An attempt on a replica. It resolves to whether the client has got its answer. */
export type Detour = () => Promise<boolean>;

const OF_READS: readonly Result[] = ['rowCount', 'foundRows', 'warnings'];
const ENDS_TRANSACTION = new Set<StatementKind>(['begin', 'commit', 'rollback']);

function mayChangeCatalog({ kind, piece }: Statement): boolean {
  const isDdl = kind === 'other' || kind === 'program';
  return isDdl && /\b(?:view|rename|sequence|function|trigger|engine)\b/.test(piece?.code ?? '');
}

/** It leaves a transaction that has no snapshot yet. */
function isPlainBegin([first, ...others]: readonly Statement[]): boolean {
  return first?.kind === 'begin' && others.length === 0 && first.piece?.code.includes('snapshot') !== true;
}

export class ReadSpreader {
  readonly replica: ReplicaChoice;
  readonly #session: SessionView;
  readonly #host: SessionHost;
  readonly #account: SpreadAccount;
  readonly #left = new LeftResults();
  #transaction: Transaction | undefined;
  /** The last command that has been judged, with the place that it has been given. */
  #decided: { readonly command: ClientCommand; place: Place; readonly isHarmless: boolean } | undefined;
  /** Whether the next transaction has characteristics of its own. */
  #isSpecial = false;

  constructor(session: SessionView, host: SessionHost, account: SpreadAccount) {
    this.#session = session;
    this.#host = host;
    this.#account = account;
    this.replica = new ReplicaChoice(session, host, () => this.#left.names.size > 0);
  }

  get place(): Place | undefined {
    return this.#decided?.place;
  }

  /** Returns the way over a replica, if the command is to take it. It is offered once for each command. */
  detourFor(command: ClientCommand, placement: Placement): Detour | undefined {
    if (this.#decided?.command === command || command.traits === undefined) return undefined;
    const { state } = placement;
    const isAnswered = this.#left.answers(command) && this.replica.hasResults;
    const harm = isAnswered ? undefined : (reasonInCommand(command, state) ?? reasonInSession(state));
    const decided = { command, place: harm ?? 'replica', isHarmless: harm === undefined } as const;
    this.#decided = decided;
    this.#isSpecial = state.nextTransaction.includes('ISOLATION');
    const reason = isAnswered ? undefined : (harm ?? this.#reasonToStay(command, placement));
    if (reason !== undefined) {
      this.#stay(command, reason);
      return undefined;
    }
    return async () => {
      const place = await this.#attempt(command, placement, isAnswered);
      if (place !== 'replica') this.#stay(command, place);
      return place === 'replica';
    };
  }

  /** Returns the work that gives the primary the results of the last read, if the command needs them. */
  handoverFor(command: ClientCommand, placement: Placement): (() => Promise<void>) | undefined {
    const { names } = this.#left;
    if (names.size === 0) return undefined;
    const inCode = this.#account.catalog.latest?.storedCode.implicit;
    const mayCodeRead = command.traits !== undefined && OF_READS.some((one) => inCode?.has(one) !== false);
    if (!mayCodeRead && !this.#left.areNeededFor(command)) return undefined;
    return async () => {
      const [theirs] = await Promise.all([this.replica.results(), readResults(placement)]);
      placement.state.results.adopt(theirs, names);
      names.clear();
      await restoreResults(placement);
    };
  }

  #reasonToStay(command: ClientCommand, { state, server }: Placement): Reason | undefined {
    const catalog = this.#account.catalog.latest;
    const inCatalog = catalog && reasonInCatalog(command, state, catalog);
    if (inCatalog !== undefined) return inCatalog;
    const transaction = this.#transaction;
    if (transaction?.link !== undefined) return undefined;
    if (state.isInTransaction ? transaction === undefined : mayBeginWriting(state)) return 'transaction';
    if (transaction?.beginning !== undefined) return 'untried';
    if (this.replica.link?.isFitFor(state) === false) return 'settings';
    if (!this.#account.load.isHigh(performance.now())) return 'idle';
    return this.replica.reasonToStay(server.route);
  }

  /** The command runs on the primary. If it needs a snapshot that is on a replica, the transaction is rolled back instead. */
  #stay(command: ClientCommand, reason: Reason): void {
    const { state } = this.#session;
    const transaction = this.#transaction;
    if (this.#decided !== undefined) this.#decided.place = reason;
    if (transaction === undefined || !mayReadSnapshot(command, state)) return;
    transaction.beginning ??= this.#shapeOf(command);
    transaction.hasNeededPrimary ||= !['untried', 'idle', 'share', 'unavailable'].includes(reason);
    if (transaction.isBound !== true) return this.#leaveReplica(transaction);
    state.isRolledBack = true;
    this.#host.count(
      'rolled_back',
      this.#session,
      'its snapshot is on a replica that cannot run a statement',
    );
    this.#endTransaction();
  }

  #shapeOf(command: ClientCommand): string {
    const { hasEscapes, status } = this.#session.state;
    return statementShape(sqlOf(command), { hasEscapes, hasAnsiQuotes: (status & STATUS.ansiQuotes) !== 0 });
  }

  async #attempt(command: ClientCommand, placement: Placement, isAnswered: boolean): Promise<Place> {
    const startedAt = performance.now();
    try {
      const link = isAnswered ? this.replica.link : await this.#prepare(command, placement);
      if (typeof link !== 'object') return link ?? 'unavailable';
      if (command.statement !== undefined && !link.server.statements.has(command.statement))
        await link.server.prepare(command.statement.sql, command.statement);
      return await this.#run(command, link, startedAt);
    } catch (error) {
      if (!(error instanceof ServerError || error instanceof ServerLost)) throw error;
      return error instanceof ServerError ? 'refused' : 'unavailable';
    } finally {
      this.replica.onReadEnd();
    }
  }

  /** Returns a connection that has the session's settings and transaction, to a replica that is current. */
  async #prepare(command: ClientCommand, placement: Placement): Promise<ReplicaLink | Reason> {
    const { state, server } = placement;
    const link = await this.#currentLink(this.#transaction);
    if (link === undefined) return 'unavailable';
    const { route } = link.server;
    const catalog = await this.#account.catalog.of(route, (work) =>
      withOwnConnection(this.#host, this.replica, route, work),
    );
    const inCatalog = reasonInCatalog(command, state, catalog);
    if (inCatalog !== undefined) return inCatalog;
    if (link.isFitFor(state) === undefined) await link.copySettings(server, state, catalog.defaults);
    if (link.isFitFor(state) !== true) return 'settings';
    return (await this.#openTransaction(command, link)) ?? link;
  }

  /** Lets the session's transaction begin on the replica, unless there is a reason against that. */
  async #openTransaction(command: ClientCommand, link: ReplicaLink): Promise<Reason | undefined> {
    const { isInTransaction, status } = this.#session.state;
    // Without autocommit, the read itself begins one.
    if (!isInTransaction && (status & STATUS.autocommit) === 0) {
      if (!link.isReadOnly) return 'transaction';
      this.#transaction = {};
    }
    const transaction = this.#transaction;
    if (transaction === undefined || transaction.link !== undefined) return undefined;
    transaction.beginning = this.#shapeOf(command);
    if (link.keepsSnapshot && !this.#account.habits.isSafe(transaction.beginning)) return 'untried';
    transaction.link = link;
    this.replica.isPinned = true;
    if (isInTransaction) await link.server.query('START TRANSACTION READ ONLY');
    return undefined;
  }

  /** A transaction that has a snapshot gains nothing from the barrier. One that has none can still go to the primary. */
  async #currentLink(transaction: Transaction | undefined): Promise<ReplicaLink | undefined> {
    const link = transaction?.link;
    if (transaction === undefined || link === undefined) return this.replica.current();
    if (transaction.hasSnapshot === true) return link;
    if ((await this.replica.current()) === link) return link;
    transaction.hasSnapshot = link.keepsSnapshot && (await hasSnapshot(link.server));
    if (transaction.hasSnapshot) return link;
    this.#leaveReplica(transaction);
    return undefined;
  }

  async #run(command: ClientCommand, link: ReplicaLink, startedAt: number): Promise<Place> {
    const session = this.#session;
    // The client has cancelled it, or has gone.
    if (!session.isAwaiting(command)) return 'replica';
    const transaction = this.#transaction;
    const sentAt = performance.now();
    const outcome = await link.run(command, session.client, transaction?.isBound !== true);
    if (outcome.kind === 'broken') throw new CannotContinue('its replica was lost during a response');
    if (outcome.kind !== 'answered') return outcome.kind === 'lost' ? 'unavailable' : 'refused';
    const { hasFailed, hasWarnings } = outcome;
    this.#left.onRead(hasFailed || hasWarnings || session.state.results.mayHaveWarnings);
    this.replica.onAnswered();
    if (transaction?.link !== undefined) transaction.isBound = link.keepsSnapshot;
    if (!session.state.isInTransaction && (outcome.status & STATUS.inTransaction) !== 0)
      this.#followOnPrimary(outcome.status);
    session.noteReadAhead();
    const now = performance.now();
    this.#account.load.add(now - sentAt, now);
    this.#host.record(session, { command, startedAt }, !hasFailed);
    return 'replica';
  }

  /** A read has begun a transaction on the replica. */
  #followOnPrimary(status: number): void {
    const { server, state } = this.#session;
    state.onStatus(status);
    if (server === undefined) state.isRolledBack = true;
    else server.defer('START TRANSACTION READ ONLY', (error) => server.cut(error.message));
  }

  /** Called when a command has ended on the primary. */
  onCommandEnd({ command, startedAt, hasFailed }: RunningCommand): void {
    const statements = command.traits?.statements ?? [];
    const now = performance.now();
    this.#left.onReplaced(command, hasFailed);
    if (this.#decided?.command === command && this.#decided.isHarmless)
      this.#account.load.add(now - startedAt, now);
    if (statements.some(({ kind }) => ENDS_TRANSACTION.has(kind))) this.#endTransaction();
    if (statements.some(mayChangeCatalog)) this.#account.catalog.forget();
    const isReadOnly = (this.#session.state.status & STATUS.inReadOnlyTransaction) !== 0;
    if (isReadOnly && !hasFailed && !this.#isSpecial && isPlainBegin(statements)) this.#transaction = {};
  }

  /** Called when the session has no command. */
  onIdle(): void {
    const { isInTransaction, isRolledBack } = this.#session.state;
    if (!isInTransaction || isRolledBack) this.#endTransaction();
    this.replica.onIdle();
  }

  #endTransaction(): void {
    const transaction = this.#transaction;
    if (transaction === undefined) return;
    this.#transaction = undefined;
    this.#leaveReplica(transaction);
    const { beginning, hasNeededPrimary = false } = transaction;
    // Without the catalog, a harmful view would have passed for a table.
    const isJudged = hasNeededPrimary || this.#account.catalog.latest !== undefined;
    if (beginning !== undefined && isJudged) this.#account.habits.add(beginning, hasNeededPrimary);
  }

  #leaveReplica(transaction: Transaction): void {
    const server = transaction.link?.server;
    transaction.link = undefined;
    transaction.isBound = false;
    this.replica.isPinned = false;
    server?.query('ROLLBACK AND NO CHAIN NO RELEASE').catch(() => server.cut('it cannot end a transaction'));
  }

  closeStatements(statements: Iterable<PreparedStatement>): void {
    const server = this.replica.link?.server;
    for (const statement of statements) {
      const closing = server?.statements.remove(statement);
      if (closing !== undefined) server?.write(closing);
    }
  }
}
