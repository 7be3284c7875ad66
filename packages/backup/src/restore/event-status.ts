/** Works out which scheduled events are enabled after a replay. The applier stores every event as SLAVESIDE_DISABLED. Pure. */
import type { EventStatus, StoredEvent } from '@holdfast/mariadb-ha/backup';

const NAME = '(?:(?:`(?:[^`]|``)+`|[\\w$]+)\\s*\\.\\s*)?(`(?:[^`]|``)+`|[\\w$]+)';
const STATEMENT = new RegExp(
  `^\\s*(CREATE|ALTER)\\s+(?:OR\\s+REPLACE\\s+)?(?:DEFINER\\s*=\\s*\\S+\\s+)?EVENT\\s+(?:IF\\s+NOT\\s+EXISTS\\s+)?${NAME}(.*?)(?:\\bDO\\b|$)`,
  'is',
);
const RENAME = new RegExp(`\\bRENAME\\s+TO\\s+${NAME}`, 'i');

/**
 * @param before the events of the base backup
 * @returns the status by lower-case name
 */
export function eventStatuses(
  before: readonly StoredEvent[],
  statements: readonly string[],
): Map<string, EventStatus> {
  const statuses = new Map(before.map(({ name, status }) => [name.toLowerCase(), status]));
  for (const sql of statements) {
    const change = changeIn(sql);
    if (change === undefined) continue;
    const status = change.status ?? statuses.get(change.from);
    if (status !== undefined) statuses.set(change.to, status);
  }
  return statuses;
}

/** The two names differ if the statement renames the event. */
function changeIn(sql: string): { from: string; to: string; status: EventStatus | undefined } | undefined {
  const [, verb = '', name, clauses = ''] = STATEMENT.exec(withoutText(sql)) ?? [];
  if (name === undefined) return undefined;
  const status = statusIn(clauses) ?? (/create/i.test(verb) ? 'ENABLED' : undefined);
  return { from: keyOf(name), to: keyOf(RENAME.exec(clauses)?.[1] ?? name), status };
}

function statusIn(clauses: string): EventStatus | undefined {
  if (/\bDISABLE\b/i.test(clauses)) return 'DISABLED';
  return /\bENABLE\b/i.test(clauses) ? 'ENABLED' : undefined;
}

/** Removes strings and comments, and keeps the content of the versioned comments that dumps have. */
function withoutText(sql: string): string {
  return sql.replaceAll(/'(?:[^'\\]|\\.)*'|\/\*(?!M?!)[^]*?\*\/|\/\*M?!\d*|\*\//g, ' ');
}

function keyOf(name: string): string {
  return name
    .replace(/^`(.*)`$/s, '$1')
    .replaceAll('``', '`')
    .toLowerCase();
}
