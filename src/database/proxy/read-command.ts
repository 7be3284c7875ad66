/** Finds out what a client's command is about. Pure. */
import { quotedName } from '../accounts.ts';
import { textOf, type ClientCommand } from './command-flight.ts';
import { softened } from './kill-text.ts';
import { isWhole } from './protocol/client-input.ts';
import { command, COMMAND, HEADER, ProtocolError } from './protocol/packets.ts';
import { ID_AT, LAST_PREPARED } from './state/prepared-statement.ts';
import type { SessionState } from './state/session-state.ts';
import { traitsOf, UNREAD, type Traits } from './state/statement-traits.ts';

/** These name a prepared statement. */
const ABOUT_STATEMENT = new Set<number>([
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
    return code === COMMAND.initDb ? { ...plain, traits: schemaChange(textOf(plain)) } : plain;
  }

  #aboutStatement({ code, bytes, isWhole }: ClientCommand, { journal }: SessionState): ClientCommand {
    if (bytes.length < ID_AT + 4) throw new ProtocolError('a command names no statement');
    const id = bytes.readUInt32LE(ID_AT);
    const statement = journal.statement(id === LAST_PREPARED ? this.#lastId : id);
    // The server may have given this id to another statement, and gives 0 to none.
    if (statement === undefined) bytes.writeUInt32LE(0, ID_AT);
    const runs = code === COMMAND.execute || code === COMMAND.bulkExecute;
    return { code, bytes, isWhole, statement, traits: runs ? statement?.traits : undefined };
  }

  #preparation(plain: ClientCommand, state: SessionState): ClientCommand {
    this.#lastId = (this.#lastId % (LAST_PREPARED - 1)) + 1;
    const traits = traitsIn(plain.bytes, state);
    if (!plain.isWhole) state.pin('it has prepared a statement that is too long to keep');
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
  return isWhole(bytes) ? traitsOf(textOf({ bytes }), hasEscapes) : UNREAD;
}

/** A program is searched for a kill each time, which is cheap beside its run. */
export function hasKill({ statements }: Traits): boolean {
  return statements.some(({ kind }) => kind === 'kill' || kind === 'program');
}

function schemaChange(name: string): Traits {
  const setting = { sql: `USE ${quotedName(name)}`, key: 'use', readsVariables: false, affectsParsing: true };
  return { statements: [{ kind: 'setting', setting }], isSuspect: false };
}
