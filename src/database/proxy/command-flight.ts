/** A client's command on its way to a server and back. It passes the response on, and tells the session's state what has happened. */
import type { ClientConnection } from './client-connection.ts';
import { COMMAND, HEADER, STATUS, type Completion, type ServerError } from './protocol/packets.ts';
import type { Receiver, Shape } from './protocol/response-reader.ts';
import { isFarewell, type ServerConnection } from './server-connection.ts';
import { asksForCursor, PreparedStatement } from './state/prepared-statement.ts';
import type { SessionState } from './state/session-state.ts';
import { isDml, type Statement, type Traits } from './state/statement-traits.ts';

export interface ClientCommand {
  readonly code: number;
  /** The whole packet, or the beginning of a long command. */
  readonly bytes: Buffer;
  readonly isWhole: boolean;
  /** Set if the command runs statements. */
  readonly traits?: Traits | undefined;
  /** The prepared statement that it is about. */
  readonly statement?: PreparedStatement | undefined;
  /** Set for a `PREPARE`. */
  readonly preparation?: { readonly id: number; readonly sql: string; readonly traits: Traits };
  /** The packet to send instead. */
  readonly rewritten?: Buffer;
}

export interface FlightOwner {
  readonly client: ClientConnection;
  readonly state: SessionState;
  /** Somebody has killed the connection through the proxy, so the server's farewell is meant for the client. */
  readonly isKilled: boolean;
  onFileRequest(): void;
  onFlightEnd(flight: CommandFlight): void;
}

const SHAPES: Readonly<Record<number, Shape>> = {
  [COMMAND.prepare]: 'prepared',
  [COMMAND.fetch]: 'rows',
  [COMMAND.fieldList]: 'rows',
  [COMMAND.statistics]: 'one-packet',
};

export class CommandFlight implements Receiver {
  readonly command: ClientCommand;
  readonly shape: Shape;
  readonly #owner: FlightOwner;
  readonly #server: ServerConnection;
  readonly startedAt = performance.now();
  #results = 0;
  hasResponded = false;
  hasFailed = false;
  /** Only the server knows whether a transaction is open after the command's error. */
  needsStatus = false;

  constructor(command: ClientCommand, owner: FlightOwner, server: ServerConnection) {
    this.command = command;
    this.#owner = owner;
    this.#server = server;
    this.shape = asksForCursor(command.bytes) ? 'cursor' : (SHAPES[command.code] ?? 'results');
  }

  onData(bytes: Buffer): void {
    const { client } = this.#owner;
    this.hasResponded = true;
    client.write(bytes);
    if (!client.isWriting) return;
    this.#server.keepBuffer();
    if (client.isBackedUp) this.#server.pause();
  }

  /** A procedure's results all belong to its call. */
  #nextStatement(): Statement | undefined {
    const statements = this.command.traits?.statements;
    return statements && (statements.length === 1 ? statements[0] : statements[this.#results++]);
  }

  onResult(result: Completion): void {
    const [{ state }, { statement }, ran] = [this.#owner, this.command, this.#nextStatement()];
    if (statement === undefined) return state.onResult(result, ran);
    if (ran === undefined) state.onResult(result, ran);
    else this.#onExecuted(result, ran, statement);
    const mayBeOpen = this.shape === 'cursor' || this.command.code === COMMAND.fetch;
    const isOpen = (result.status & (STATUS.cursorExists | STATUS.lastRowSent)) === STATUS.cursorExists;
    if (mayBeOpen && isOpen) state.unfinished.add(statement);
    else state.unfinished.delete(statement);
  }

  #onExecuted(result: Completion, ran: Statement, statement: PreparedStatement): void {
    const { state } = this.#owner;
    if (ran.setting !== undefined && statement.hasParameters)
      return state.onResult(result, ran, Buffer.from(statement.withTypes(this.command.bytes)));
    // The server runs it in the schema that it was prepared in, and reports that as a change.
    const isFlagged = (result.status & STATUS.stateChanged) !== 0 && isDml(ran);
    state.onResult(
      result,
      isFlagged && state.journal.hasLeftSchemaOf(statement) ? { ...ran, isAlwaysFlagged: true } : ran,
    );
  }

  onError(error: ServerError): void {
    if (isFarewell(error) && !this.#owner.isKilled) return this.#server.cut(error.message);
    const [{ state }, { statement, code }] = [this.#owner, this.command];
    this.hasFailed = true;
    this.needsStatus = state.onError(this.#nextStatement());
    if (statement !== undefined && code !== COMMAND.fetch) state.unfinished.delete(statement);
  }

  onPrepared(serverId: number, parameters: number): number {
    const [{ state }, { preparation }] = [this.#owner, this.command];
    if (preparation === undefined) return serverId;
    state.journal.add(new PreparedStatement({ ...preparation, parameters }, serverId));
    return preparation.id;
  }

  onFileRequest(): void {
    this.#owner.onFileRequest();
  }

  onEnd(): void {
    this.#server.rest();
    this.#owner.onFlightEnd(this);
  }
}

/** Returns the bytes that a command's text has, or its schema's name. */
export function textOf({ bytes }: Pick<ClientCommand, 'bytes'>): string {
  return bytes.toString('latin1', HEADER + 1);
}
