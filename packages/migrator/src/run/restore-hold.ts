/** Keeps migrations from running on a database that was just restored. */
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { UserError } from '@holdfast/base';
import { errorNumber } from '@holdfast/mariadb';
import { holdReason, holdTable, RELEASE_HOLD } from '@holdfast/mariadb/tables';
import type { MigrationFile } from '../files/migration-set.ts';
import type { PhaseSplit } from '../release-phase.ts';

/** An account without privileges on a missing table gets the second error. */
const NO_TABLE: ReadonlySet<number | undefined> = new Set([1146, 1142]);

/**
 * Ends the hold if nothing is pending, because then there is nothing to decide.
 * @param pending undefined for a migration command, which may always have something to do
 * @throws UserError while there is a hold
 */
export async function requireNoHold(
  connection: Connection,
  pending?: PhaseSplit<MigrationFile>,
): Promise<void> {
  const [[hold]] = await connection
    .query<RowDataPacket[]>(`SELECT restored_to FROM ${holdTable}`)
    .catch((error: unknown) => {
      if (NO_TABLE.has(errorNumber(error))) return [[]];
      throw error;
    });
  if (hold === undefined) return;
  if (pending?.now.length !== 0)
    throw new UserError(
      holdReason(
        String(hold['restored_to']),
        pending?.now.map(({ file }) => file),
      ),
    );
  if (pending.later.length === 0) await connection.query(RELEASE_HOLD);
}
