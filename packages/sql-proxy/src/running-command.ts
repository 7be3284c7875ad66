/** A client's command on its way to a server and back. It passes the response on, and tells the session's state what has happened. */
import type { ClientConnection } from './client-connection.ts';
import {
  COMMAND,
  errorPacket,
  HEADER,
  MAX_PAYLOAD,
  STATUS,
  type Completion,
  type ServerError,
} from './protocol/packets.ts';
import type { Receiver, Shape } from './protocol/response-reader.ts';
import { CannotContinue } from './proxy-errors.ts';
import { ABOUT_STATEMENT, type ClientCommand } from './read-command.ts';
import type { SchemaChangeRetries } from './schema-change-retries.ts';
import { isFarewell, type ServerConnection } from './server-connection.ts';
import { asksForCursor } from './state/prepared-statement.ts';
import { readsIn } from './state/result-reads.ts';
import type { Interrupted, SessionState } from './state/session-state.ts';
import type { Change } from './state/settings-log.ts';
import { traitsOfProgram, type Statement } from './state/statement-traits.ts';

export interface CommandOwner {
  readonly client: ClientConnection;
  readonly state: SessionState;
  /** Somebody has killed the connection through the proxy, so the server's farewell is meant for the client. */
  readonly isKilled: boolean;
  onCommandEnd(running: RunningCommand): void;
  fail(error: unknown): void;
}

const SHAPES: Readonly<Record<number, Shape>> = {
  [COMMAND.prepare]: 'prepared',
  [COMMAND.fetch]: 'rows',
  [COMMAND.fieldList]: 'rows',
  [COMMAND.statistics]: 'one-packet',
};
/** A piece of a long text is searched together with this many bytes of the one before. */
const OVERLAP = 64;

export class RunningCommand implements Receiver {
  readonly command: ClientCommand;
  readonly shape: Shape;
  readonly keepsAllTrackers: boolean;
  readonly startedAt = performance.now();
  readonly #owner: CommandOwner;
  readonly #server: ServerConnection;
  readonly #retries: SchemaChangeRetries | undefined;
  #results = 0;
  /** What has been forwarded of a long text: all of a statement that is being prepared, and the end of a query. */
  #text: string | undefined;
  /** The error of an attempt at a schema change, which the client has not got. */
  #timeout: ServerError | undefined;
  sequenceOffset = 0;
  #hasResponded = false;
  hasFailed = false;
  /** Only the server knows whether a transaction is open after the command's error. */
  needsStatus = false;

  constructor(
    command: ClientCommand,
    owner: CommandOwner,
    server: ServerConnection,
    retries?: SchemaChangeRetries,
  ) {
    this.command = command;
    this.#owner = owner;
    this.#server = server;
    this.#retries = retries;
    this.keepsAllTrackers = owner.state.hasOwnTrackers;
    this.shape = asksForCursor(command.bytes) ? 'cursor' : (SHAPES[command.code] ?? 'results');
  }

  get interrupted(): Interrupted {
    const { traits, isWhole } = this.command;
    return { traits, isPartlyDone: this.#hasResponded || !isWhole || this.#owner.client.input.isStreaming };
  }

  /** Sends the command. Of a long one, `forward` sends the pieces. */
  start(): void {
    const { code, bytes, traits, statement, isWhole, rewritten } = this.command;
    const { state, client } = this.#owner;
    if (traits !== undefined) state.onSent(traits);
    if (code !== COMMAND.longData) this.#server.expect(this);
    else if (statement !== undefined) state.unfinished.add(statement);
    if (isWhole) this.#write(this.#retries?.attempt(0) ?? rewritten ?? this.#addressed(bytes));
    else client.input.beginStream('command');
  }

  /** Sends the next piece of a long command or a file. The first one has at least the beginning that `command` has. */
  forward(piece: Buffer): void {
    const { code, isWhole } = this.command;
    const isFirst = !isWhole && this.#text === undefined;
    if (isFirst) this.#text = '';
    if (code === COMMAND.query && !isWhole) this.#checkReads(piece);
    if (code === COMMAND.prepare && this.command.bytes.readUIntLE(0, 3) < MAX_PAYLOAD)
      this.#text += piece.toString('latin1');
    this.#write(isFirst ? this.#addressed(piece) : piece);
  }

  #checkReads(piece: Buffer): void {
    const { missing } = this.#owner.state.results;
    if (missing.size === 0) return;
    const text = this.#text + piece.toString('latin1');
    if (readsIn(text).some((result) => missing.has(result)))
      throw new CannotContinue('a long statement may read a result of the previous server');
    this.#text = text.slice(-OVERLAP);
  }

  #addressed(bytes: Buffer): Buffer {
    const { code, statement } = this.command;
    return ABOUT_STATEMENT.has(code) ? this.#server.statements.addressed(statement, bytes) : bytes;
  }

  /** Long data gets no response, so it ends with its last byte. */
  #write(bytes: Buffer): void {
    this.#server.write(bytes);
    if (this.command.code === COMMAND.longData && !this.#owner.client.input.isStreaming)
      this.#owner.onCommandEnd(this);
  }

  onData(bytes: Buffer): void {
    this.#hasResponded = true;
    this.#server.relay(bytes, this.#owner.client);
  }

  /** A procedure's results all belong to its call. */
  #nextStatement(): Statement | undefined {
    const statements = this.command.traits?.statements;
    return statements && (statements.length === 1 ? statements[0] : statements[this.#results++]);
  }

  onResult(result: Completion): void {
    const { state } = this.#owner;
    const { statement, code } = this.command;
    const ran = this.#nextStatement();
    state.onResult(result, ran, ran?.kind === 'setting' ? this.#changeOf(ran) : undefined);
    if (statement === undefined) return;
    const mayBeOpen = this.shape === 'cursor' || code === COMMAND.fetch;
    const isOpen = (result.status & (STATUS.cursorExists | STATUS.lastRowSent)) === STATUS.cursorExists;
    if (mayBeOpen && isOpen) state.unfinished.add(statement);
    else state.unfinished.delete(statement);
  }

  /** A prepared setting cannot be repeated without its long data, or if its strings were parsed under other settings. */
  #changeOf({ piece: { sql, code } = { sql: '', code: '' } }: Statement): Change | undefined {
    const { settings, unfinished } = this.#owner.state;
    const { statement, bytes, isWhole } = this.command;
    if (statement === undefined) return { sql, isUse: code.startsWith('use') };
    const mayParseOtherwise = /['"]/.test(code) && !settings.endsAt(statement.settings);
    if (mayParseOtherwise || !isWhole || unfinished.has(statement)) return undefined;
    return { sql, execution: statement.hasParameters ? Buffer.from(statement.withTypes(bytes)) : undefined };
  }

  onError(error: ServerError, sequence: number): 'withhold' | void {
    const { state, isKilled } = this.#owner;
    const { statement, code } = this.command;
    if (isFarewell(error) && !isKilled) return this.#server.cut(error.message);
    if (this.#retries?.isRetried(this.#results, error) === true) {
      this.#timeout = error;
      this.sequenceOffset = sequence - 1;
      return 'withhold';
    }
    if (code === COMMAND.prepare) this.#server.statements.noteFailure(error);
    if (statement !== undefined && code !== COMMAND.fetch) state.unfinished.delete(statement);
    this.#onFailure();
  }

  #onFailure(): void {
    this.hasFailed = true;
    this.needsStatus = this.#owner.state.onError(this.#nextStatement());
  }

  onPrepared(serverId: number, parameters: number): number {
    const { preparation, isWhole } = this.command;
    if (preparation === undefined) return serverId;
    const sql = this.#text?.slice(HEADER + 1) ?? '';
    const whole = isWhole ? preparation : { id: preparation.id, sql, traits: traitsOfProgram(sql) };
    return this.#server.statements.add(this.#owner.state.addStatement(whole, parameters), serverId);
  }

  onFileRequest(sequence: number): void {
    this.#owner.client.input.beginStream('file', sequence + 1);
  }

  onEnd(): void {
    this.#server.rest();
    if (this.#timeout === undefined) this.#owner.onCommandEnd(this);
    else this.#retry(this.#timeout).catch((error: unknown) => this.#owner.fail(error));
  }

  async #retry(timeout: ServerError): Promise<void> {
    this.#timeout = undefined;
    const error = await this.#retries?.pause(this.#server, this.#results, timeout);
    if (error === undefined) {
      this.#server.expect(this);
      return this.#server.write(this.#retries?.attempt(this.#results) ?? Buffer.alloc(0));
    }
    this.onData(errorPacket(this.sequenceOffset + 1, error));
    this.#onFailure();
    this.#owner.onCommandEnd(this);
  }
}
