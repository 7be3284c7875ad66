/** Finds out what a client's command is about. Pure. */
import { quotedName } from '@holdfast/mariadb/sql';
import { softened } from './kill-text.ts';
import { isWhole } from './protocol/client-input.ts';
import { command, COMMAND, HEADER, ProtocolError } from './protocol/packets.ts';
import {
  ID_AT,
  LAST_PREPARED,
  type Preparation,
  type PreparedStatement,
} from './state/prepared-statement.ts';
import type { SessionState } from './state/session-state.ts';
import { traitsOf, traitsOfProgram, type Traits } from './state/statement-traits.ts';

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
  readonly preparation?: Preparation;
  /** The packet to send instead. */
  readonly rewritten?: Buffer;
}

/** These name a prepared statement. */
export const ABOUT_STATEMENT: ReadonlySet<number> = new Set([
  COMMAND.execute,
  COMMAND.bulkExecute,
  COMMAND.longData,
  COMMAND.closeStatement,
  COMMAND.resetStatement,
  COMMAND.fetch,
]);

/** Reads the commands of one session, which numbers its prepared statements itself. */
export class CommandReader {
  #lastId = 0;

  /** @throws ProtocolError */
  read(bytes: Buffer, state: SessionState): ClientCommand {
    const code = bytes[HEADER];
    if (code === undefined || bytes[3] !== 0) throw new ProtocolError('a packet is no command');
    const whole = isWhole(bytes);
    if (code === COMMAND.query) return { code, bytes, isWhole: whole, traits: traitsIn(bytes, state) };
    const plain = { code, bytes, isWhole: whole };
    if (ABOUT_STATEMENT.has(code)) return this.#aboutStatement(plain, state);
    if (code === COMMAND.prepare) return this.#preparation(plain, state);
    return code === COMMAND.initDb
      ? { ...plain, traits: traitsOf(`USE ${quotedName(textOf(plain))}`, true) }
      : plain;
  }

  #aboutStatement({ code, bytes, isWhole }: ClientCommand, { statements }: SessionState): ClientCommand {
    if (bytes.length < ID_AT + 4) throw new ProtocolError('a command names no statement');
    const id = bytes.readUInt32LE(ID_AT);
    const statement = statements.get(id === LAST_PREPARED ? this.#lastId : id);
    const runs = code === COMMAND.execute || code === COMMAND.bulkExecute;
    return { code, bytes, isWhole, statement, traits: runs ? statement?.traits : undefined };
  }

  #preparation(plain: ClientCommand, state: SessionState): ClientCommand {
    do this.#lastId = (this.#lastId % (LAST_PREPARED - 1)) + 1;
    while (state.statements.has(this.#lastId));
    const traits = traitsIn(plain.bytes, state);
    if (!plain.isWhole || !hasKill(traits))
      return { ...plain, preparation: { id: this.#lastId, sql: textOf(plain), traits } };
    const sql = softened(textOf(plain), state.hasEscapes, (id) => id);
    return {
      ...plain,
      preparation: { id: this.#lastId, sql, traits },
      rewritten: command(COMMAND.prepare, sql),
    };
  }
}

function traitsIn(bytes: Buffer, { hasEscapes }: SessionState): Traits {
  return isWhole(bytes) ? traitsOf(textOf({ bytes }), hasEscapes) : traitsOfProgram('');
}

/** A program is searched for a kill each time, which is cheap beside its run. */
export function hasKill({ statements }: Traits): boolean {
  return statements.some(
    ({ kind, piece }) => kind === 'kill' || (kind === 'program' && piece?.code.includes('kill')),
  );
}

/** Returns the bytes that a command's text has, or its schema's name. */
export function textOf({ bytes }: Pick<ClientCommand, 'bytes'>): string {
  return bytes.toString('latin1', HEADER + 1);
}
