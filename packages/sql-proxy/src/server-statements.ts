/**
 * The client's prepared statements as one connection to a server knows them. The server's ids are private to this object, which ends with
 * the connection, so no id can reach another one. Pure.
 */
import { ServerError } from './protocol/packets.ts';
import { closing, withId, type PreparedStatement } from './state/prepared-statement.ts';

/** No server gives a statement this id. */
const NO_STATEMENT = 0;
/** With this error, the server has not begun to prepare the statement. */
const TOO_MANY_STATEMENTS = 1461;

export class ServerStatements {
  readonly #known = new Map<PreparedStatement, { readonly id: number; typesRevision: number }>();
  #failures = 0;

  /** How many statements the server counts as prepared through the protocol and not closed. It includes those that have failed. */
  get unclosed(): number {
    return this.#known.size + this.#failures;
  }

  has(statement: PreparedStatement): boolean {
    return this.#known.has(statement);
  }

  /** @returns the id that the client knows */
  add(statement: PreparedStatement, id: number): number {
    this.#known.set(statement, { id, typesRevision: 0 });
    return statement.id;
  }

  noteFailure(error: unknown): void {
    if (error instanceof ServerError && error.code !== TOO_MANY_STATEMENTS) this.#failures += 1;
  }

  /** Returns a client's command, or the beginning of a long one, with this connection's id, and with the types if it lacks them. */
  addressed(statement: PreparedStatement | undefined, command: Buffer): Buffer {
    const known = statement && this.#known.get(statement);
    withId(command, known?.id ?? NO_STATEMENT);
    if (statement === undefined || known === undefined || !statement.takesTypes(command)) return command;
    const isComplete = statement.noteTypes(command) || known.typesRevision === statement.typesRevision;
    known.typesRevision = statement.typesRevision;
    return isComplete ? command : statement.withTypes(command);
  }

  /** @returns the command that closes it on the server */
  remove(statement: PreparedStatement): Buffer | undefined {
    const known = this.#known.get(statement);
    this.#known.delete(statement);
    return known && closing(known.id);
  }

  /** A reset of the connection has closed them all. */
  clear(): void {
    this.#known.clear();
    this.#failures = 0;
  }
}
