/**
 * A read on a replica leaves its `FOUND_ROWS()`, `ROW_COUNT()` and warnings there. They are brought to the primary only for a command that
 * may read or partly replace them, which few do. Pure.
 */
import { COMMAND } from '../protocol/packets.ts';
import { textOf, type ClientCommand } from '../read-command.ts';
import type { Result } from '../state/result-reads.ts';
import type { StatementKind } from '../state/statement-traits.ts';

/** These touch no result. */
const SILENT = new Set<number>([COMMAND.prepare, COMMAND.closeStatement, COMMAND.longData]);
/** These replace `ROW_COUNT()`, and leave `FOUND_ROWS()` as it is. So do statements of these kinds, unless they may run a join. */
const PLAIN_COMMANDS = new Set<number>([COMMAND.ping, COMMAND.resetConnection, COMMAND.resetStatement]);
const PLAIN_KINDS = new Set<StatementKind>(['setting', 'next-transaction', 'begin', 'commit', 'rollback']);
const MAY_JOIN = /\b(?:select|join|using)\b/i;
const OF_ONE_TABLE =
  /^\s*(?:(?:insert|replace)\s|update\s+[\w`.]+\s+set\s|delete\s+from\s|savepoint\s|release\s)/i;

const ONLY_FOUND_ROWS = /^select found_rows ?\( ?\)(?: as [\w`'"]+)?$/;
const ONLY_WARNINGS = /^show (?:warnings|errors)(?: limit \d+)?$/;

export class LeftResults {
  /** The results that are the replica's. */
  readonly names = new Set<Result>();

  /** @param hasWarnings whether either server may have any. Otherwise both lists are empty, and so the same. */
  onRead(hasWarnings: boolean): void {
    this.names.add('rowCount').add('foundRows');
    if (hasWarnings) this.names.add('warnings');
  }

  /** Returns whether the command reads nothing but results which the replica has. */
  answers({ traits }: ClientCommand): boolean {
    if (!this.names.has('rowCount') || traits?.statements.length !== 1) return false;
    const code = traits.statements[0]?.piece?.code ?? '';
    return ONLY_FOUND_ROWS.test(code) || (this.names.has('warnings') && ONLY_WARNINGS.test(code));
  }

  /** Returns whether the primary needs them before it gets the command. */
  areNeededFor(command: ClientCommand): boolean {
    const { code, traits, statement } = command;
    if (this.names.size === 0) return false;
    if (this.names.has('warnings') || traits?.reads?.isDisjointFrom(this.names) === false) return true;
    if (traits === undefined) return !SILENT.has(code) && !PLAIN_COMMANDS.has(code);
    const [first, ...others] = traits.statements;
    if (first === undefined || others.length > 0) return true;
    if (first.kind === 'select') return false;
    const sql = statement?.sql ?? textOf(command);
    return MAY_JOIN.test(sql) || !(PLAIN_KINDS.has(first.kind) || OF_ONE_TABLE.test(sql));
  }

  /** Called when a command has ended on the primary. */
  onReplaced({ code, traits }: ClientCommand, hasFailed: boolean): void {
    if (hasFailed || !SILENT.has(code)) this.names.delete('rowCount');
    if (!hasFailed && traits?.statements[0]?.kind === 'select') this.names.delete('foundRows');
  }
}
