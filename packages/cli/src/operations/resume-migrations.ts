import { NOT_RESTORED_YET } from '@holdfast/backup/status';
import { UserError } from '@holdfast/base';
import type { AppClient } from '@holdfast/client';
import { RELEASE_HOLD } from '@holdfast/mariadb/tables';
import { connect, disconnect } from '@holdfast/migrator';

/** Ends the hold that a restore has put on the migrations. The caller then has them run. */
export async function endMigrationHold(client: AppClient, signal: AbortSignal): Promise<void> {
  if ((await client.status())?.migrations.problem === NOT_RESTORED_YET) throw new UserError(NOT_RESTORED_YET);
  const database = await client.database();
  await using access = await database.access();
  const target = await connect(access.url, signal);
  try {
    await target.connection.query(RELEASE_HOLD);
  } finally {
    await disconnect(target);
  }
  await database.holdMigrationCommand(undefined);
}
