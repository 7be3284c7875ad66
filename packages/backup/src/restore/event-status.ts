/** Works out which scheduled events are enabled after a replay. The applier stores every event as SLAVESIDE_DISABLED. Pure. */
import type { EventStatus, StoredEvent } from '@holdfast/mariadb-ha/backup';

const NAME = '(?:(`(?:[^`]|``)+`|[\\w$]+)\\s*\\.\\s*)?(`(?:[^`]|``)+`|[\\w$]+)';
const STATEMENT = new RegExp(
  `^\\s*(CREATE|ALTER)\\s+(?:OR\\s+REPLACE\\s+)?(?:DEFINER\\s*=\\s*\\S+\\s+)?EVENT\\s+(?:IF\\s+NOT\\s+EXISTS\\s+)?${NAME}(.*?)(?:\\bDO\\b|$)`,
  'is',
);
const RENAME = new RegExp(`\\bRENAME\\s+TO\\s+${NAME}`, 'i');

export interface LoggedStatement {
  readonly sql: string;
  /** The session's current database. */
  readonly database: string;
}

/**
 * @param before the events of the base backup
 * @returns a function that finds an event's status
 */
export function eventStatuses(
  before: readonly StoredEvent[],
  statements: readonly LoggedStatement[],
): (event: Pick<StoredEvent, 'database' | 'name'>) => EventStatus | undefined {
  const statuses = new Map(before.map((event) => [keyOf(event), event.status]));
  for (const statement of statements) {
    const change = changeIn(statement);
    if (change === undefined) continue;
    const status = change.status ?? statuses.get(change.from);
    if (status !== undefined) statuses.set(change.to, status);
  }
  return (event) => statuses.get(keyOf(event));
}

/** The two names differ if the statement renames the event. */
function changeIn({
  sql,
  database: current,
}: LoggedStatement): { from: string; to: string; status: EventStatus | undefined } | undefined {
  const [, verb = '', database, name, clauses = ''] = STATEMENT.exec(withoutText(sql)) ?? [];
  if (name === undefined) return undefined;
  const status = statusIn(clauses) ?? (/create/i.test(verb) ? 'ENABLED' : undefined);
  const named = (schema: string | undefined, own: string): string =>
    keyOf({ database: schema === undefined ? current : unquoted(schema), name: unquoted(own) });
  const [, newDatabase, newName] = RENAME.exec(clauses) ?? [];
  const from = named(database, name);
  return { from, to: newName === undefined ? from : named(newDatabase, newName), status };
}

function statusIn(clauses: string): EventStatus | undefined {
  if (/\bDISABLE\b/i.test(clauses)) return 'DISABLED';
  return /\bENABLE\b/i.test(clauses) ? 'ENABLED' : undefined;
}

/** Removes strings and comments, and keeps the content of the versioned comments that dumps have. */
function withoutText(sql: string): string {
  return sql.replaceAll(/'(?:[^'\\]|\\.)*'|\/\*(?!M?!)[^]*?\*\/|\/\*M?!\d*|\*\//g, ' ');
}

/** The case of an event's name does not matter. */
function keyOf({ database, name }: Pick<StoredEvent, 'database' | 'name'>): string {
  return `${database}.${name.toLowerCase()}`;
}

function unquoted(name: string): string {
  return name.replace(/^`(.*)`$/s, '$1').replaceAll('``', '`');
}
