/**
 * The settings and prepared statements of a session, in the order in which the next server must get them. Settings are repeated as
 * the client wrote them, because the values that MariaDB reports omit collations and include those of `SET STATEMENT`. Pure.
 */
import type { PreparedStatement } from './prepared-statement.ts';
import type { Setting } from './statement-traits.ts';

/** A session with more cannot move. */
const MOST_SETTINGS = 64;
const MOST_STATEMENT_BYTES = 8 * 1024 * 1024;

export interface JournalEntry {
  /** Undefined for the first entry, which stands for the login. */
  readonly setting: Setting | undefined;
  /** The packet that has executed the setting, if it was a prepared statement with parameters. */
  readonly execution?: Buffer | undefined;
  /** Those that were prepared while this was the last setting that affects parsing. */
  readonly statements: Set<PreparedStatement>;
}

export class SessionJournal {
  #context: JournalEntry = { setting: undefined, statements: new Set() };
  #entries: JournalEntry[] = [this.#context];
  readonly #byId = new Map<number, { readonly statement: PreparedStatement; readonly entry: JournalEntry }>();
  #statementBytes = 0;
  #hasOverflowed = false;

  get entries(): readonly JournalEntry[] {
    return this.#entries;
  }

  /** False once the session has more state than the journal keeps. */
  get isComplete(): boolean {
    return !this.#hasOverflowed;
  }

  /** The last `USE`, which a reset of the connection does not undo. */
  get schema(): Setting | undefined {
    return this.#entries.findLast(({ setting }) => setting?.key === 'use')?.setting;
  }

  record(setting: Setting, execution?: Buffer): void {
    if (this.#hasOverflowed) return;
    const entry = { setting, execution, statements: new Set<PreparedStatement>() };
    if (!setting.readsVariables) this.#dropOverridden(setting);
    this.#hasOverflowed = this.#entries.push(entry) > MOST_SETTINGS;
    if (setting.affectsParsing) this.#context = entry;
  }

  /** Pools repeat their settings for each transaction, so an earlier one goes unless something has depended on it. */
  #dropOverridden({ key, affectsParsing }: Setting): void {
    const index = this.#entries.findLastIndex(({ setting }) => setting?.key === key);
    const dependsOnIt = ({ setting, statements }: JournalEntry, position: number): boolean =>
      (position > 0 && setting?.readsVariables === true) || (affectsParsing && statements.size > 0);
    if (index !== -1 && !this.#entries.slice(index).some(dependsOnIt)) this.#entries.splice(index, 1);
  }

  add(statement: PreparedStatement): void {
    this.#context.statements.add(statement);
    this.#byId.set(statement.id, { statement, entry: this.#context });
    this.#statementBytes += statement.sql.length;
    this.#hasOverflowed ||= this.#statementBytes > MOST_STATEMENT_BYTES;
    if (this.#hasOverflowed) statement.forgetText();
  }

  statement(id: number): PreparedStatement | undefined {
    return this.#byId.get(id)?.statement;
  }

  /** Returns whether a `USE` has followed the statement's preparation. */
  hasLeftSchemaOf({ id }: PreparedStatement): boolean {
    const since = this.#entries.findIndex((entry) => entry === this.#byId.get(id)?.entry);
    return this.#entries.slice(since + 1).some(({ setting }) => setting?.key === 'use');
  }

  remove(statement: PreparedStatement): void {
    this.#byId.get(statement.id)?.entry.statements.delete(statement);
    this.#byId.delete(statement.id);
    this.#statementBytes -= statement.sql.length;
  }
}
