/**
 * ALTER TABLE … ENGINE=InnoDB converts the rows that each server has. Where those differ, the servers would be left with
 * InnoDB tables that differ, and nothing would warn of it any more. So the primary writes its rows again afterwards.
 */

import { hasLocalRows } from '../../database/tables/table-safety.ts';
import { reasonOf } from '../connection/connect.ts';
import { MigrationFailure } from '../migration-failure.ts';
import type { StatementTask, MigrationContext } from '../run/run-statement.ts';
import type { SchemaChange } from '../schema/schema-difference.ts';
import { tableChanges } from './new-problems.ts';
import { rewriteRows, wouldFireTriggers } from './rewrite-rows.ts';

/**
 * Calls `run` for a statement with these changes, and then rewrites the rows of any converted table.
 * @throws MigrationFailure
 */
export async function keepingRows(
  { topology, beside }: MigrationContext,
  { file, statement, changes }: StatementTask & { readonly changes: SchemaChange },
  run: () => Promise<void>,
): Promise<void> {
  const converted = topology
    ? tableChanges(changes).flatMap(({ before, after }) =>
        before && hasLocalRows(before.engine, topology) && after?.engine === 'InnoDB' ? [after.name] : [],
      )
    : [];
  for (const table of converted) {
    if (!(await wouldFireTriggers(await beside.connection(), table))) continue;
    const reason = `the rows of ${table} have to be written again after it, which would fire its triggers: drop them before this statement, and create them again after it`;
    throw new MigrationFailure(file, statement, reason);
  }
  await run();
  for (const table of converted)
    await rewriteRows(await beside.connection(), table).catch((cause: unknown) => {
      const reason = `${table} is converted, but its rows were not copied to the other servers (${reasonOf(cause)}): delete and insert them again in one transaction`;
      throw new MigrationFailure(file, statement, reason);
    });
}
