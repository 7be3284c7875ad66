/** Keeps migrations and dumps away from a database that an import was changing when it was killed. */
import type { RowDataPacket } from 'mysql2/promise';
import { OperationError } from '@holdfast/base';
import { importSchemas } from '@holdfast/mariadb/accounts';
import type { DatabaseTarget } from '../connection/connect.ts';

/** Exists in one of the import's schemas during the switch, or in the database itself during an import in place. */
export const PLAN_TABLE = 'holdfast_import';

/**
 * The caller must hold the migration lock, so that no import is running.
 * @throws OperationError
 */
export async function requireNoInterruptedImport({ connection, database }: DatabaseTarget): Promise<void> {
  const [found] = await connection.query<RowDataPacket[]>(
    'SELECT 1 FROM information_schema.TABLES WHERE TABLE_NAME = ? AND TABLE_SCHEMA IN (?)',
    [PLAN_TABLE, [database, ...Object.values(importSchemas(database))]],
  );
  if (found.length === 0) return;
  throw new OperationError(
    `an import into ${database} was interrupted, and may have left it incomplete. Run holdfast database import again, which repairs that first`,
  );
}
