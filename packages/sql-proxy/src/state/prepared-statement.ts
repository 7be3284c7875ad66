/** A client's prepared statement. It knows no server's id: see server-statements.ts. Pure. */
import { COMMAND, Fields, HEADER, integer, MAX_PAYLOAD, packet } from '../protocol/packets.ts';
import { CannotContinue } from '../proxy-errors.ts';
import type { SettingsAt } from './settings-log.ts';
import type { Traits } from './statement-traits.ts';
import type { Literals } from './system-variables.ts';

/** Every command about a statement has its id here. */
export const ID_AT = HEADER + 1;
/** With this id, a client that has not read the response to its `PREPARE` yet means that statement. */
export const LAST_PREPARED = 0xff_ff_ff_ff;
const BULK_SENDS_TYPES = 0x80;
const INTEGER_BYTES: Readonly<Record<number, number>> = { 1: 1, 2: 2, 3: 4, 8: 8, 9: 4 };

export interface Preparation {
  /** The id that the client knows. */
  readonly id: number;
  /** It is empty if it was too long to keep. */
  readonly sql: string;
  readonly traits: Traits;
}

export class PreparedStatement implements Preparation {
  readonly id: number;
  readonly sql: string;
  readonly traits: Traits;
  /** The settings under which it was prepared, if they are known. */
  readonly settings: SettingsAt | undefined;
  /** What those settings came to on a server that could not prepare it, for another attempt. */
  parsing: Literals | undefined;
  /** The session's `parsingRevision` when it was prepared. */
  parsingRevision = 0;
  /** It counts the executions with types, of which a connection may have missed some. */
  typesRevision = 0;
  readonly #parameters: number;
  /** A client such as PHP's mysqli sends the parameters' types only once. */
  #types: Buffer | undefined;

  constructor({ id, sql, traits }: Preparation, parameters: number, settings: SettingsAt | undefined) {
    this.id = id;
    this.sql = sql;
    this.traits = traits;
    this.settings = settings;
    this.#parameters = parameters;
  }

  get hasParameters(): boolean {
    return this.#parameters > 0;
  }

  takesTypes(command: Buffer): boolean {
    return (
      this.hasParameters && (command[HEADER] === COMMAND.execute || command[HEADER] === COMMAND.bulkExecute)
    );
  }

  /** @returns whether the execution has types */
  noteTypes(command: Buffer): boolean {
    const { flagAt, flag, typesAt } = this.#layout(command);
    if (((command[flagAt] ?? 0) & flag) === 0) return false;
    this.typesRevision += 1;
    this.#types ??= Buffer.alloc(2 * this.#parameters);
    command.copy(this.#types, 0, Math.min(typesAt, command.length), typesAt + this.#types.length);
    return true;
  }

  /**
   * Returns an execution, or the beginning of a long one, with the types that the client has last sent.
   * @throws CannotContinue
   */
  withTypes(command: Buffer): Buffer {
    const { flagAt, flag, typesAt } = this.#layout(command);
    if (this.#types === undefined || ((command[flagAt] ?? flag) & flag) !== 0) return command;
    const length = command.readUIntLE(0, 3) + this.#types.length;
    if (length >= MAX_PAYLOAD)
      throw new CannotContinue('an execution of 16 MiB lacks the types of its parameters');
    const typed = Buffer.concat([command.subarray(0, typesAt), this.#types, command.subarray(typesAt)]);
    typed.writeUIntLE(length, 0, 3);
    typed[flagAt] = typed.readUInt8(flagAt) | flag;
    return typed;
  }

  /** Returns the only parameter of an execution, if it is a whole number. */
  integerParameter(command: Buffer): number | undefined {
    if (this.#parameters !== 1 || command[HEADER] !== COMMAND.execute) return undefined;
    this.noteTypes(command);
    const fields = new Fields(this.withTypes(command), this.#layout(command).typesAt);
    const bytes = INTEGER_BYTES[fields.integer(2) & 0xff];
    if (fields.isOver) return undefined;
    const value =
      bytes === undefined ? Number(fields.counted().toString('latin1')) : fields.integer(Math.min(bytes, 6));
    return Number.isInteger(value) ? value : undefined;
  }

  #layout(command: Buffer): { flagAt: number; flag: number; typesAt: number } {
    if (command[HEADER] === COMMAND.bulkExecute)
      return { flagAt: ID_AT + 4, flag: BULK_SENDS_TYPES, typesAt: ID_AT + 6 };
    // The cursor flags, the iteration count and the bitmap of NULL values come first.
    const flagAt = ID_AT + 9 + Math.ceil(this.#parameters / 8);
    return { flagAt, flag: 1, typesAt: flagAt + 1 };
  }
}

/** Changes the id in a command. */
export function withId(command: Buffer, id: number): Buffer {
  command.writeUInt32LE(id, ID_AT);
  return command;
}

export function closing(id: number): Buffer {
  return packet(0, integer(COMMAND.closeStatement, 1), integer(id, 4));
}

export function asksForCursor(command: Buffer): boolean {
  return command[HEADER] === COMMAND.execute && ((command[ID_AT + 4] ?? 0) & 1) !== 0;
}
