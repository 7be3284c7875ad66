/** Finds what keeps a command on the primary, as far as its text and its session tell. Pure. */
import { COMMAND, STATUS } from '../protocol/packets.ts';
import { textOf, type ClientCommand } from '../read-command.ts';
import { asksForCursor, type PreparedStatement } from '../state/prepared-statement.ts';
import type { SessionState } from '../state/session-state.ts';
import type { Statement } from '../state/statement-traits.ts';
import { piecesOf } from '../state/mask.ts';
import { mayReadTable, whyNotHarmless } from './harmless-reads.ts';
import type { Reason } from './places.ts';
import type { Catalog } from './replica-catalog.ts';

/** These are used up by a statement, follow the clock, or record what a server has done. */
const UNMOVABLE_VARIABLES = [
  'timestamp',
  'insert_id',
  'rand_seed1',
  'rand_seed2',
  'system_versioning_asof',
  'profiling',
  'optimizer_trace',
];

const ofPrepared = new WeakMap<PreparedStatement, Reason | undefined>();

export function sqlOf(command: ClientCommand): string {
  return command.statement?.sql ?? textOf(command);
}

export function reasonInCommand(command: ClientCommand, state: SessionState): Reason | undefined {
  const { code, traits, statement, isWhole, bytes } = command;
  if (!isWhole || asksForCursor(bytes)) return 'long';
  if (traits?.statements[0]?.kind !== 'select' || code === COMMAND.bulkExecute) return 'write';
  if (statement === undefined) return whyNotHarmless(textOf(command), state.hasEscapes);
  // The replica parses it under the settings of now.
  if (statement.parsingRevision !== state.parsingRevision) return 'settings';
  return ofPrepared.getOrInsertComputed(statement, () => whyNotHarmless(statement.sql, state.hasEscapes));
}

export function reasonInSession(state: SessionState): Reason | undefined {
  const isKnown = state.knowledge === 'exact' && state.held === undefined && !state.hasTableLocks;
  if (!isKnown || state.unfinished.size > 0) return 'state';
  if (state.nextTransaction !== '') return 'transaction';
  const hasOdd = state.hasOwnTrackers || UNMOVABLE_VARIABLES.some((name) => state.named.has(name));
  return hasOdd ? 'settings' : undefined;
}

/** Returns whether a read would begin a transaction that may write. A wrong no costs only time, because the primary is asked later. */
export function mayBeginWriting({ status, settings }: SessionState): boolean {
  if ((status & STATUS.autocommit) !== 0) return false;
  const change = settings.changes.findLast(({ sql }) => /read[\s_]+(?:only|write)/i.test(sql));
  if (change === undefined) return settings.variables?.own.get('tx_read_only')?.includes('ON') !== true;
  return /read\s+write/i.test(change.sql);
}

export function reasonInCatalog(
  command: ClientCommand,
  state: SessionState,
  { tables, storedCode }: Catalog,
): Reason | undefined {
  if (storedCode.implicit.has('state') && state.hasRun) return 'code';
  return tables.areNamedIn(sqlOf(command)) ? 'table' : undefined;
}

/** Returns whether a command of a read-only transaction may read its snapshot. Any other can run on the primary meanwhile. */
export function mayReadSnapshot(command: ClientCommand, { hasEscapes }: SessionState): boolean {
  const mayRead = ({ kind, piece }: Statement): boolean => {
    if (kind === 'call' || kind === 'program') return true;
    const code = piece?.code ?? piecesOf(sqlOf(command), hasEscapes)[0]?.code ?? '';
    // The primary refuses a write in such a transaction.
    return !/^(?:insert|replace|update|delete)\b/.test(code) && mayReadTable(code);
  };
  return command.traits?.statements.some(mayRead) === true;
}
