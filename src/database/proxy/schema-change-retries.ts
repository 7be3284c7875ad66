/** Makes the schema changes of `migrations.run` retry on the server, instead of holding up a table's readers while they wait. Pure. */
import { withLockRetries } from '../activity/lock-retry.ts';
import { textOf, type ClientCommand } from './command-flight.ts';
import { command, COMMAND } from './protocol/packets.ts';
import { masked } from './state/mask.ts';
import type { SessionState } from './state/session-state.ts';
import { isDml } from './state/statement-traits.ts';

/** They need an exclusive lock on a table that exists, return no rows, and have done nothing if they time out. */
const LOCKS_TABLE =
  /^\s*(?:alter\s+(?:online\s+)?(?:ignore\s+)?table|rename\s+tables?|truncate|drop\s+(?:tables?|index|view|trigger)|create\s+(?:or\s+replace\s+)?(?:(?:unique|fulltext|spatial)\s+)?(?:index|trigger))\b/i;
const IS_EXCLUDED = /\b(?:nowait|wait\s+\d+|(?:analyze|check|optimize|repair)\s+partition)\b/i;

/** Returns the command to send instead, if it has such a statement. */
export function withSchemaChangeRetries(sent: ClientCommand, state: SessionState): ClientCommand | undefined {
  const { traits, statement } = sent;
  if (traits === undefined || traits.statements.every(isDml) || !isRewritable(sent, state)) return undefined;
  const sql = statement?.sql ?? textOf(sent);
  const pieces = [...masked(sql, state.hasEscapes).matchAll(/[^;]+/g)].filter(([code]) => /\S/.test(code));
  const isRetried = pieces.map(([code]) => LOCKS_TABLE.test(code) && !IS_EXCLUDED.test(code));
  // The semicolons of a program do not separate statements.
  if (!isRetried.includes(true) || traits.statements.some(({ kind }) => kind === 'program')) return undefined;
  const texts = pieces.map(({ 0: code, index }, at) => {
    const text = sql.slice(index, index + code.length);
    return isRetried[at] === true ? withLockRetries(Buffer.from(text, 'latin1')) : text;
  });
  const statements = traits.statements.map((one, at) =>
    isRetried[at] === true ? { ...one, isAlwaysFlagged: true } : one,
  );
  // A query has the same response as the execution of a prepared schema change.
  return {
    ...sent,
    traits: { ...traits, statements },
    statement: undefined,
    rewritten: command(COMMAND.query, texts.join(';')),
  };
}

/** With `sql_mode = ORACLE`, programs have another syntax. */
function isRewritable({ isWhole, statement }: ClientCommand, { journal }: SessionState): boolean {
  return (
    isWhole &&
    statement?.hasParameters !== true &&
    !journal.entries.some(({ setting }) => /\boracle\b/i.test(setting?.sql ?? ''))
  );
}
