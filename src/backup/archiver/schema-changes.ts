/** Looks at the schema changes in what is being archived. Pure. */
import { transactionsIn } from '../../database/backup/binlog-events.ts';
import type { LogBatch } from '../../database/backup/binlog-scan.ts';
import { dependentStatement, maySessionShape } from '../archive/dependent-statements.ts';
import type { Base } from '../archive/format.ts';

export interface SchemaChanges {
  readonly changesSchema?: boolean;
  /** A replay may give another result. */
  readonly isSuspect?: boolean;
  /** The last table that got values which depend on the server. */
  readonly dependent?: string | undefined;
}

/** @param omitted the tables that the last base backup lacks */
export function schemaChangesIn(
  { isIdle, queries, content }: LogBatch,
  omitted: Base['omitted'],
): SchemaChanges {
  if (isIdle || queries === 0) return {};
  // A statement in a transaction that is too large for its batch is a savepoint, or creates a table from logged rows.
  if (typeof content !== 'string') return {};
  const changes = transactionsIn(Buffer.from(content, 'base64')).filter(
    ({ schemaChange }) => !/^XA |^$/.test(schemaChange ?? ''),
  );
  const dependent = changes.flatMap((change) => dependentStatement(change, omitted) ?? []).at(-1)?.table;
  return {
    changesSchema: changes.length > 0,
    isSuspect:
      dependent !== undefined || changes.some(({ schemaChange = '' }) => maySessionShape(schemaChange)),
    dependent,
  };
}
