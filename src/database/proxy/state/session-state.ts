/**
 * Follows a session through its commands and their results, and decides what becomes of it when its server goes. The rules:
 * nothing that may have written is sent twice, and a session that would differ on the next server is closed. Pure.
 */
import { STATUS, type Completion } from '../protocol/packets.ts';
import { NO_RESULTS, restorable, type LastResults } from './last-results.ts';
import type { PreparedStatement } from './prepared-statement.ts';
import { SessionJournal } from './session-journal.ts';
import {
  isDml,
  type Reads,
  type Setting,
  type Statement,
  type StatementKind,
  type Traits,
} from './statement-traits.ts';

/** The command whose response had not ended when the server went. */
export interface Interrupted {
  /** Undefined for a command that runs no statement, such as a ping. */
  readonly traits: Traits | undefined;
  /** The client has got a part of the response, or the proxy no longer has the whole command. */
  readonly isPartlyDone: boolean;
}

/** With `resend` and `roll-back`, the interrupted command is still to be answered. */
export type Loss =
  | { readonly kind: 'resend' | 'roll-back' }
  | { readonly kind: 'close'; readonly reason: string };

/** Why the schema's stored code may have left state that nobody has seen. See resume-procedure.ts. */
export interface Doubt {
  readonly hasCrashed: boolean;
  /** An error or `SET STATEMENT` has hidden what a statement has changed, and whether that may have been a `CALL`. */
  readonly lacksReport: boolean;
  readonly hasCalled: boolean;
}

export const NO_DOUBT: Doubt = { hasCrashed: false, lacksReport: false, hasCalled: false };

/** Outside a transaction, these have no effect beyond the session. */
const REPEATABLE = new Set<StatementKind>(['setting', 'next-transaction', 'begin', 'commit', 'rollback']);
const LASTING_STATUS =
  STATUS.inTransaction |
  STATUS.autocommit |
  STATUS.noBackslashEscapes |
  STATUS.ansiQuotes |
  STATUS.inReadOnlyTransaction;

export class SessionState {
  readonly journal = new SessionJournal();
  /** The server's last status, without the flags of one result. */
  status: number = STATUS.autocommit;
  /** The client's transaction is gone, and it has not been told yet. */
  isRolledBack = false;
  /** What the server was given when the session arrived. A part is unknown for as long as no statement has replaced it. */
  results: LastResults = NO_RESULTS;
  /** The server has refused to raise the warning that stands for earlier ones. */
  lacksPlaceholder = false;
  doubt = NO_DOUBT;
  nextTransaction: readonly Setting[] = [];
  /** Statements with an open cursor, or with long data that waits for its execution. */
  readonly unfinished = new Set<PreparedStatement>();
  /** The sequences that have a previous value on this server. Undefined until the session has moved. */
  knownSequences: Set<string> | undefined;
  #unmovable: string | undefined;
  #isSuspect = false;
  #mayHoldNamedLock = false;
  #holdsTableLocks = false;
  #isInXa = false;
  /** A statement has run since `SET TRANSACTION`, and may have used it up. */
  #isNextTransactionUncertain = false;
  #hasUsedServer = false;
  /** What has happened since `results`. */
  #rowCount: number | undefined = 0;
  #hasRun = false;
  #mayHaveInserted = false;
  #mayHaveWarnings = false;

  get isInTransaction(): boolean {
    return (this.status & STATUS.inTransaction) !== 0;
  }

  get hasEscapes(): boolean {
    return (this.status & STATUS.noBackslashEscapes) === 0;
  }

  /** The session is in the middle of something that it can only finish on its server. */
  get hasOpenWork(): boolean {
    return (
      this.#heldWork() !== undefined || this.#mayHoldNamedLock || (this.isInTransaction && !this.isRolledBack)
    );
  }

  /** Why the session cannot move, if that is known without asking the server. */
  get unmovable(): string | undefined {
    if (!this.journal.isComplete) return 'it has more settings or prepared statements than the proxy keeps';
    return this.#isNextTransactionUncertain
      ? 'it is unclear whether its SET TRANSACTION still holds'
      : this.#unmovable;
  }

  /** It would certainly move without a loss. */
  get movesFreely(): boolean {
    return this.unmovable === undefined && !this.#isSuspect && !this.doubt.lacksReport && !this.hasOpenWork;
  }

  /** Whether a move has lost any of the last results. */
  get lacksResults(): boolean {
    const { rowCount, foundRows, insertId } = this.results;
    return [rowCount, foundRows, insertId].includes(undefined);
  }

  /** Returns the state after a `COM_RESET_CONNECTION`, which keeps the schema and `FOUND_ROWS()`. */
  afterReset(): SessionState {
    const [next, { schema }] = [new SessionState(), this.journal];
    if (schema !== undefined) next.journal.record(schema);
    next.status = this.status;
    next.results = { ...NO_RESULTS, foundRows: this.results.foundRows };
    next.#hasRun = this.#hasRun;
    return next;
  }

  #heldWork(): string | undefined {
    if (this.#holdsTableLocks) return 'it holds table locks';
    if (this.#isInXa) return 'it is in an XA transaction';
    return this.unfinished.size > 0 ? 'it has an open cursor or long data' : undefined;
  }

  pin(reason: string): void {
    this.#unmovable ??= reason;
  }

  onSent({ isSuspect, namedLock, reads, statements }: Traits): void {
    this.#isSuspect ||= isSuspect;
    [this.#hasRun, this.#hasUsedServer] = [true, true];
    if (namedLock !== undefined) this.#mayHoldNamedLock = namedLock === 'get';
    this.#mayHaveInserted ||= reads?.insertId === true || statements.some(mayInsert);
  }

  /**
   * @param statement undefined for a command that runs none
   * @param execution the packet to repeat, if the statement was a prepared one with parameters
   */
  onResult(result: Completion, statement: Statement | undefined, execution?: Buffer): void {
    this.onStatus(result.status);
    this.#rowCount = result.affectedRows;
    this.#mayHaveInserted ||= result.insertId !== 0;
    this.#replaceResults(statement?.kind === 'select' && result.affectedRows === -1, result.warnings > 0);
    if (statement !== undefined) this.#onStatement(statement, execution);
    if ((result.status & STATUS.stateChanged) !== 0) this.#onChange(statement);
  }

  #onChange(statement: Statement | undefined): void {
    if (statement?.isAlwaysFlagged === true) this.doubt = { ...this.doubt, lacksReport: true };
    else if (statement?.setting === undefined)
      this.pin('it has a temporary table, a user variable or other state that the proxy cannot set up');
  }

  onStatus(status: number): void {
    this.status = status & LASTING_STATUS;
    if (this.isInTransaction) this.#endNextTransaction();
  }

  /**
   * An error packet has no status, and drops the report of what the statement has changed.
   * @returns whether the error may have begun or ended a transaction
   */
  onError(statement: Statement | undefined): boolean {
    this.#replaceResults(false, true);
    this.#rowCount = -1;
    if (statement === undefined) return false;
    this.doubt = {
      ...this.doubt,
      lacksReport: true,
      hasCalled: this.doubt.hasCalled || statement.kind === 'call',
    };
    if (statement.kind === 'program' || statement.kind === 'unmovable')
      this.pin('a program has failed in it, and may have left state');
    this.#isNextTransactionUncertain ||= this.nextTransaction.length > 0;
    const mayBegin = (this.status & STATUS.autocommit) === 0 || !isDml(statement);
    // If the server is lost before it has said otherwise, the client must hear of a rollback.
    if (mayBegin) this.status |= STATUS.inTransaction;
    return this.isInTransaction;
  }

  #replaceResults(hasRows: boolean, hasWarnings: boolean): void {
    this.#mayHaveWarnings ||= hasWarnings;
    // The values only say that these are the server's own again.
    const { rowCount, foundRows, warnings } = this.results;
    if (rowCount === undefined) this.results = { ...this.results, rowCount: 0 };
    if (hasRows && foundRows === undefined) this.results = { ...this.results, foundRows: 0 };
    if (hasWarnings && warnings !== 'none') this.results = { ...this.results, warnings: 'none' };
  }

  #onStatement({ kind, setting }: Statement, execution: Buffer | undefined): void {
    // The list of warnings is in the character set that it was read with.
    if (this.results.warnings instanceof Buffer && /names|char/i.test(setting?.sql ?? ''))
      this.results = { ...this.results, warnings: undefined };
    if (setting === undefined) this.#onWork(kind);
    else if (kind === 'setting') this.journal.record(setting, execution);
    else this.nextTransaction = [...this.nextTransaction.filter(({ sql }) => sql !== setting.sql), setting];
  }

  #onWork(kind: StatementKind): void {
    if (kind === 'commit' || kind === 'rollback') this.#endNextTransaction();
    else if (this.nextTransaction.length > 0) this.#isNextTransactionUncertain = true;
    if (kind === 'lock-tables') this.#holdsTableLocks = true;
    else if (kind === 'unlock-tables' || kind === 'begin') this.#holdsTableLocks = false;
    else if (kind === 'xa-start' || kind === 'xa-end') this.#isInXa = kind === 'xa-start';
    else if (kind === 'unmovable')
      this.pin('it has a handler, a lock or a variable that the proxy cannot set up');
  }

  #endNextTransaction(): void {
    if (this.nextTransaction.length > 0) this.nextTransaction = [];
    this.#isNextTransactionUncertain = false;
  }

  /** Returns whether the server must be asked before a command may read these results. */
  mustCheck({ rowCount, foundRows, insertId, warnings, sequences }: Reads): boolean {
    const { results, knownSequences } = this;
    const unknown = [
      rowCount && results.rowCount,
      foundRows && results.foundRows,
      insertId && results.insertId,
    ];
    const hasPlaceholder = warnings !== undefined && results.warnings !== 'none';
    return (
      unknown.includes(undefined) ||
      hasPlaceholder ||
      sequences.some((one) => knownSequences?.has(one) === false)
    );
  }

  /** Records results that were read from the server, and are about to be set up again. */
  noteResults(results: LastResults): void {
    this.results = restorable(results);
    this.#rowCount = this.results.rowCount;
    [this.#hasRun, this.#mayHaveInserted, this.#mayHaveWarnings] = [false, false, false];
  }

  /** The session has left a server that found no user variables or named locks. */
  onLeft(results: LastResults): void {
    this.noteResults(results);
    [this.#isSuspect, this.#hasUsedServer] = [false, false];
    this.knownSequences = new Set();
  }

  /** Decides what becomes of the session after its connection to the server has ended without notice. */
  onLost(interrupted: Interrupted | undefined): Loss {
    const reason = this.#whyIncomplete() ?? this.#whyUnknown(interrupted);
    if (reason !== undefined) return { kind: 'close', reason };
    const isWithin = interrupted?.traits?.statements.some(isDml) === true;
    this.isRolledBack ||= this.isInTransaction || isWithin;
    this.#forgetServer();
    return { kind: this.isRolledBack ? 'roll-back' : 'resend' };
  }

  #whyIncomplete(): string | undefined {
    const suspicion = this.#isSuspect ? 'it may have user variables or named locks' : undefined;
    return this.#heldWork() ?? this.unmovable ?? suspicion;
  }

  #whyUnknown(interrupted: Interrupted | undefined): string | undefined {
    if (interrupted?.isPartlyDone === true) return 'a command or its response was partly sent';
    const statements = interrupted?.traits?.statements ?? [];
    const isTransactional = this.isInTransaction || (this.status & STATUS.autocommit) === 0;
    if (isTransactional && statements.every(isDml)) return undefined;
    const isHarmless = statements.every(
      ({ kind }) => kind === 'rollback' || (!this.isInTransaction && REPEATABLE.has(kind)),
    );
    return isHarmless ? undefined : 'a statement that may have written got no response';
  }

  #forgetServer(): void {
    const { foundRows, insertId, warnings } = this.results;
    if (this.#hasUsedServer) this.doubt = { ...this.doubt, hasCrashed: true };
    this.onLeft({
      rowCount: this.#rowCount,
      foundRows: this.#hasRun ? undefined : foundRows,
      insertId: this.#mayHaveInserted ? undefined : insertId,
      warnings: this.#mayHaveWarnings || (this.#hasRun && warnings !== 'none') ? undefined : warnings,
    });
  }

  /** The client has been told that its transaction is gone, or has given it up itself. */
  endRollback(): void {
    this.isRolledBack = false;
    this.status &= ~(STATUS.inTransaction | STATUS.inReadOnlyTransaction);
  }
}

function mayInsert({ kind }: Statement): boolean {
  return kind === 'insert' || kind === 'call' || kind === 'program';
}
