/** A client's prepared statement, which has another id on each server. Pure. */
import { COMMAND, Fields, HEADER, packet, type ServerError } from '../protocol/packets.ts';
import type { Traits } from './statement-traits.ts';

/** Every command about a statement has its id here. */
export const ID_AT = HEADER + 1;
/** With this id, a client that has not read the response to its `PREPARE` yet means that statement. */
export const LAST_PREPARED = 0xff_ff_ff_ff;
const BULK_SENDS_TYPES = 0x80;
const INTEGER_BYTES: Readonly<Record<number, number>> = { 1: 1, 2: 2, 3: 4, 8: 8, 9: 4 };

export class PreparedStatement {
  /** The id that the client knows. */
  readonly id: number;
  readonly traits: Traits;
  readonly #parameters: number;
  #sql: string;
  #serverId: number;
  /** A client such as PHP's mysqli sends the parameters' types only once. */
  #types: Buffer | undefined;
  #hasServerTypes = false;
  /** Why the current server could not prepare it. */
  failure: ServerError | undefined;

  constructor(about: { id: number; sql: string; traits: Traits; parameters: number }, serverId: number) {
    this.id = about.id;
    this.traits = about.traits;
    this.#sql = about.sql;
    this.#parameters = about.parameters;
    this.#serverId = serverId;
  }

  get sql(): string {
    return this.#sql;
  }

  get hasParameters(): boolean {
    return this.#parameters > 0;
  }

  forgetText(): void {
    this.#sql = '';
  }

  preparedAgain(serverId: number): void {
    this.#serverId = serverId;
    this.#hasServerTypes = false;
    this.failure = undefined;
  }

  /** Returns the command for the current server. It is the same buffer, unless types had to be added. */
  forServer(command: Buffer): Buffer {
    command.writeUInt32LE(this.#serverId, ID_AT);
    const code = command[HEADER];
    if (!this.hasParameters || (code !== COMMAND.execute && code !== COMMAND.bulkExecute)) return command;
    const lacksTypes = !this.#hasServerTypes;
    this.#hasServerTypes = true;
    return this.#noteTypes(command) || !lacksTypes ? command : this.withTypes(command);
  }

  /** Returns an execution with the types that the client has last sent. */
  withTypes(command: Buffer): Buffer {
    const { flagAt, flag, typesAt } = this.#layout(command);
    if (this.#types === undefined || ((command[flagAt] ?? flag) & flag) !== 0) return command;
    const typed = packet(0, command.subarray(HEADER, typesAt), this.#types, command.subarray(typesAt));
    typed[flagAt] = typed.readUInt8(flagAt) | flag;
    return typed;
  }

  /** Returns the only parameter of an execution, if it is a whole number. */
  integerParameter(command: Buffer): number | undefined {
    if (this.#parameters !== 1 || command[HEADER] !== COMMAND.execute) return undefined;
    this.#noteTypes(command);
    this.#hasServerTypes = false;
    const fields = new Fields(this.withTypes(command), this.#layout(command).typesAt);
    const bytes = INTEGER_BYTES[fields.integer(2) & 0xff];
    if (fields.isOver) return undefined;
    const value =
      bytes === undefined ? Number(fields.counted().toString('latin1')) : fields.integer(Math.min(bytes, 6));
    return Number.isInteger(value) ? value : undefined;
  }

  /** @returns whether the execution has types */
  #noteTypes(command: Buffer): boolean {
    const { flagAt, flag, typesAt } = this.#layout(command);
    if (((command[flagAt] ?? 0) & flag) === 0) return false;
    this.#types ??= Buffer.alloc(2 * this.#parameters);
    command.copy(this.#types, 0, Math.min(typesAt, command.length), typesAt + this.#types.length);
    return true;
  }

  #layout(command: Buffer): { flagAt: number; flag: number; typesAt: number } {
    if (command[HEADER] === COMMAND.bulkExecute)
      return { flagAt: ID_AT + 4, flag: BULK_SENDS_TYPES, typesAt: ID_AT + 6 };
    // The cursor flags, the iteration count and the bitmap of NULL values come first.
    const flagAt = ID_AT + 9 + Math.ceil(this.#parameters / 8);
    return { flagAt, flag: 1, typesAt: flagAt + 1 };
  }
}

export function asksForCursor(command: Buffer): boolean {
  return command[HEADER] === COMMAND.execute && ((command[ID_AT + 4] ?? 0) & 1) !== 0;
}
