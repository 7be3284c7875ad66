/**
 * What the proxy knows about a session: what the server last reported, and what has happened since. It decides what becomes of the session
 * when its server is lost without notice. Nothing that may have written is sent twice, and a session that is not known exactly is closed. Pure.
 */
import { STATUS, type Completion, type SessionReport } from '../protocol/packets.ts';
import { LastResults } from './last-results.ts';
import { masked } from './mask.ts';
import { NamedStatements } from './named-statements.ts';
import { PreparedStatement, type Preparation } from './prepared-statement.ts';
import { SettingsLog, type Change, type SettingsAt, type Snapshot } from './settings-log.ts';
import { isDml, type Statement, type StatementKind, type Traits } from './statement-traits.ts';
import type { StoredCode } from './stored-code.ts';
import { ALWAYS_OWN, variablesIn, VOLATILE, type Literals } from './system-variables.ts';

/** The command whose response had not ended when the server was lost. */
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

/** Outside a transaction, these have no effect beyond the session. */
const REPEATABLE = new Set<StatementKind>(['setting', 'next-transaction', 'begin', 'commit', 'rollback']);
const SETS_VARIABLES = new Set<StatementKind>(['setting', 'other-setting', 'program']);
/** A name in quotes is masked. */
const MAY_CHANGE_PARSING = /^use|names|char|collation|_mode|[`"]/;
const LASTING_STATUS =
  STATUS.inTransaction |
  STATUS.autocommit |
  STATUS.noBackslashEscapes |
  STATUS.ansiQuotes |
  STATUS.inReadOnlyTransaction;
/** The proxy keeps this much text of a session's prepared statements, and this many words that may be variables. */
const MOST_STATEMENT_BYTES = 16 * 1024 * 1024;
const MOST_NAMES = 1_000;

export class SessionState {
  settings = new SettingsLog();
  userVariables: Literals = new Map();
  /** The variables that the client may have set. Until the next report, it also contains words that only look like variables. */
  named = new Set(ALWAYS_OWN);
  results = new LastResults();
  /** The prepared statements by the client's ids, oldest first. */
  readonly statements = new Map<number, PreparedStatement>();
  /** Statements with an open cursor, or with long data that waits for its execution. */
  readonly unfinished = new Set<PreparedStatement>();
  /** The server's last status, without the flags of one result. */
  status: number = STATUS.autocommit;
  /** The statements that the server has reported for the next transaction, such as `SET TRANSACTION READ ONLY;`. */
  nextTransaction = '';
  hasTableLocks = false;
  /** The client's transaction is gone, and it has not been told yet. */
  isRolledBack = false;
  /** What the last report found that ties the session to its server, such as a named lock. */
  held: string | undefined;
  /** `exact` if the last report and the changes since are all of the state. With `parsing`, they still give the settings that parse a statement. */
  knowledge: 'exact' | 'parsing' | 'none' = 'exact';
  /** It grows whenever the settings that parse a statement may have changed. */
  parsingRevision = 0;
  /** Statements have run since the last report, so stored code may have left something. It stays set across a crash. */
  hasRun = false;
  /** The server has reported a change that may be a temporary table or a `PREPARE`. */
  mayHaveObjects = false;
  mayHaveHandlers = false;
  /** The `ROLLBACK TO` of each savepoint that was set before its transaction used a table. The server's status does not show those. */
  earlySavepoints: string[] = [];
  namedStatements = new NamedStatements();
  /** What the stored code in the schema may read or leave behind. It is looked up when the session arrives at another server. */
  storedCode: StoredCode | undefined;
  #hasUsedServer = false;
  #isInXa = false;
  /** Set if the next reported change may stem from an earlier statement, with the reason. */
  #pendingReport: 'withheld' | 'set-statement' | undefined;
  #statementBytes = 0;

  get isInTransaction(): boolean {
    return (this.status & STATUS.inTransaction) !== 0;
  }

  get hasEscapes(): boolean {
    return (this.status & STATUS.noBackslashEscapes) === 0;
  }

  get hasOwnTrackers(): boolean {
    return this.named.has('session_track_state_change') || this.named.has('session_track_transaction_info');
  }

  /** The session has work that it can only finish on its server. `held` does not count, because it may have been released since. */
  get hasOpenWork(): boolean {
    const stillHolds = this.held !== undefined && !this.hasRun;
    return stillHolds || this.unfinished.size > 0 || (this.isInTransaction && !this.isRolledBack);
  }

  /** A change of the user would keep what these variables have set. */
  get isClearable(): boolean {
    return this.named.size < MOST_NAMES && !VOLATILE.some((name) => this.named.has(name));
  }

  /** Whether the last snapshot still is the whole state. */
  get isCurrent(): boolean {
    return !this.hasRun && this.settings.variables !== undefined && this.settings.changes.length === 0;
  }

  /** The settings under which a statement is parsed now, if they are known. */
  get parsing(): SettingsAt | undefined {
    return this.knowledge === 'none' ? undefined : this.settings.end;
  }

  /** Why its prepared statements could not be prepared again. */
  get lostStatement(): string | undefined {
    const isLost = this.statements.values().some(({ sql, settings }) => sql === '' || settings === undefined);
    return isLost ? 'it has more prepared statements than the proxy keeps' : undefined;
  }

  addStatement(preparation: Preparation, parameters: number): PreparedStatement {
    const fits = this.#statementBytes + preparation.sql.length <= MOST_STATEMENT_BYTES;
    const statement = new PreparedStatement(
      fits ? preparation : { ...preparation, sql: '' },
      parameters,
      this.parsing,
    );
    statement.parsingRevision = this.parsingRevision;
    this.statements.set(statement.id, statement);
    this.#statementBytes += statement.sql.length;
    return statement;
  }

  removeStatement(statement: PreparedStatement): void {
    this.statements.delete(statement.id);
    this.unfinished.delete(statement);
    this.#statementBytes -= statement.sql.length;
    // This statement may have been what tied the session to its server, so the state has to be read again.
    this.hasRun ||= this.held !== undefined;
  }

  /** Returns the state after a `COM_RESET_CONNECTION`. It keeps the schema, and drops what the login's capabilities had set. */
  afterReset(): SessionState {
    const next = new SessionState();
    const { variables, changes } = this.settings;
    const schema = variables?.own.get('schema') ?? 'NULL';
    const use =
      changes.findLast(({ isUse }) => isUse)?.sql ?? (schema === 'NULL' ? undefined : `USE ${schema}`);
    if (use !== undefined) next.settings.add({ sql: use, isUse: true });
    next.settings.add({
      sql: 'SET sql_mode = DEFAULT, wait_timeout = DEFAULT, collation_database = @@global.collation_database',
    });
    next.named.add('sql_mode').add('wait_timeout');
    next.status = this.status;
    next.results = this.results.afterReset();
    if (this.knowledge === 'none') next.knowledge = 'none';
    return next;
  }

  onSent(traits: Traits): void {
    this.hasRun = this.#hasUsedServer = true;
    this.results.onSent(traits);
    const { own } = this.settings.variables ?? {};
    if (traits.isSuspect || (own !== undefined && VOLATILE.some((name) => (own.get(name) ?? '0') !== '0')))
      this.#suspect('parsing');
    for (const statement of traits.statements)
      if (statement.piece !== undefined) this.#onText(statement, statement.piece);
  }

  #onText({ kind, isAlwaysReported }: Statement, { sql, code }: NonNullable<Statement['piece']>): void {
    if (isAlwaysReported === true) this.expectFalseReport();
    this.mayHaveHandlers ||= !isDml({ kind }) && code.includes('handler');
    if (!SETS_VARIABLES.has(kind)) return;
    if (kind !== 'setting' || MAY_CHANGE_PARSING.test(code)) this.parsingRevision += 1;
    for (const name of variablesIn({ sql, code })) if (this.named.size < MOST_NAMES) this.named.add(name);
    if (kind !== 'setting' || this.named.size >= MOST_NAMES) this.#suspect('none');
  }

  /** A `SET STATEMENT` is reported as a change when it begins, and again after it has ended. */
  expectFalseReport(): void {
    this.#pendingReport = 'set-statement';
  }

  #suspect(knowledge: 'parsing' | 'none'): void {
    if (this.knowledge !== 'none') this.knowledge = knowledge;
  }

  /**
   * @param statement undefined for a command that runs none
   * @param change how to repeat it, if it is a setting that can be repeated
   */
  onResult(result: Completion, statement: Statement | undefined, change?: Change): void {
    this.results.onResult(result, statement);
    const isSetting = statement?.kind === 'setting';
    if (isSetting && (change === undefined || !this.settings.add(change))) this.#suspect('none');
    this.onStatus(result.status);
    if (result.report !== undefined) this.onReport(result.report, isSetting);
    else if ((result.status & STATUS.stateChanged) !== 0) this.#onFlag();
    if (statement !== undefined) this.#onSucceeded(statement);
    // The client may have turned the reports off.
    if (this.named.has('session_track_state_change')) this.onReport({ hasChanged: true }, false);
  }

  #onSucceeded(statement: Statement): void {
    const { kind, piece, isAlwaysReported } = statement;
    if (isAlwaysReported === true) this.expectFalseReport();
    this.namedStatements.onEnd(statement, true);
    if (kind === 'commit' || kind === 'rollback') this.earlySavepoints.length = 0;
    if (
      piece?.code.startsWith('savepoint') !== true ||
      (this.status & (STATUS.autocommit | STATUS.inTransaction)) !== 0
    )
      return;
    const at = masked(piece.sql, this.hasEscapes).search(/savepoint/i);
    const rollback = `${piece.sql.slice(0, at)}ROLLBACK TO ${piece.sql.slice(at)}`;
    this.earlySavepoints = [
      ...this.earlySavepoints.filter((one) => one !== rollback).slice(0, MOST_NAMES),
      rollback,
    ];
    this.#suspect('parsing');
  }

  /** @param isExplained whether the change is that of a setting which is in the log */
  onReport(
    { hasChanged, characteristics, hasTableLocks = this.hasTableLocks }: SessionReport,
    isExplained: boolean,
  ): void {
    const pending = this.#pendingReport;
    this.#pendingReport = undefined;
    this.hasTableLocks = hasTableLocks;
    if (characteristics !== undefined) {
      this.nextTransaction = this.isInTransaction ? '' : characteristics;
      this.#isInXa = characteristics.includes('XA START');
    }
    if (!hasChanged) return;
    this.mayHaveObjects ||= !isExplained || pending !== undefined;
    if (!isExplained && pending !== 'set-statement') this.#suspect('parsing');
  }

  /** Inside a transaction, the flag of an EOF packet may be about the transaction. */
  #onFlag(): void {
    if (!this.isInTransaction && this.#pendingReport !== 'set-statement') this.#suspect('parsing');
    this.#onWithheldReport();
  }

  /** An error or an EOF packet has no report. The server keeps it for the next OK packet that has one. */
  #onWithheldReport(): void {
    this.#pendingReport ??= 'withheld';
    if (this.nextTransaction !== '') this.#suspect('parsing');
  }

  onStatus(status: number): void {
    this.status = status & LASTING_STATUS;
    if (this.isInTransaction) this.nextTransaction = '';
    else this.#isInXa = false;
  }

  /** @returns whether only the server knows if a transaction is open now, because an error packet has no status */
  onError(statement: Statement | undefined): boolean {
    this.results.onError();
    if (statement === undefined) return false;
    this.namedStatements.onEnd(statement, false);
    this.#onWithheldReport();
    // Some of its assignments may have been made.
    if (statement.kind === 'setting') this.#suspect('none');
    const mayBegin = (this.status & STATUS.autocommit) === 0 || !isDml(statement);
    // If the server is lost before it has said otherwise, the client must hear of a rollback.
    if (mayBegin) this.status |= STATUS.inTransaction;
    return this.isInTransaction;
  }

  /** @param isComplete false inside a transaction, where only the settings can be read */
  onSnapshot({ variables, userVariables, held }: Snapshot, isComplete: boolean): void {
    this.settings = new SettingsLog(variables);
    this.userVariables = userVariables;
    const trackers = ['session_track_state_change', 'session_track_transaction_info'];
    this.named = new Set(
      variables.own.keys().filter((name) => this.named.has(name) || !trackers.includes(name)),
    );
    if (!isComplete) {
      this.knowledge = this.knowledge === 'none' ? 'parsing' : this.knowledge;
      return;
    }
    this.knowledge = 'exact';
    this.held = held;
    this.hasRun = false;
    if (held === undefined) this.mayHaveObjects = this.mayHaveHandlers = false;
  }

  get hasUsedServer(): boolean {
    return this.#hasUsedServer;
  }

  /** The session has left its server after a snapshot. */
  onLeft(hasSequenceValues: boolean): void {
    this.results.onLeft(hasSequenceValues);
    this.#hasUsedServer = false;
  }

  /** Decides what becomes of the session after its connection to the server has ended without notice. */
  onLost(interrupted: Interrupted | undefined): Loss {
    const reason = this.#whyIncomplete() ?? this.#whyUnknown(interrupted);
    if (reason !== undefined) return { kind: 'close', reason };
    const isWithin = interrupted?.traits?.statements.some(isDml) === true;
    this.isRolledBack ||= this.isInTransaction || isWithin;
    this.results.onCrash(this.#hasUsedServer);
    this.#hasUsedServer = false;
    this.#pendingReport = undefined;
    return { kind: this.isRolledBack ? 'roll-back' : 'resend' };
  }

  #whyIncomplete(): string | undefined {
    if (this.hasTableLocks) return 'it holds table locks';
    if (this.#isInXa) return 'it is in an XA transaction';
    if (this.unfinished.size > 0) return 'it has an open cursor or long data';
    const unknown = this.knowledge === 'exact' ? undefined : 'its state has changed since it was last read';
    return this.held ?? unknown ?? this.lostStatement;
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

  /** The client has been told that its transaction is gone, or has given it up itself. */
  endRollback(): void {
    this.isRolledBack = false;
    this.status &= ~(STATUS.inTransaction | STATUS.inReadOnlyTransaction);
  }
}
