import { NOT_RESTORED_YET } from '@holdfast/backup/status';
import { UserError } from '@holdfast/base';
import type { AppClient } from '@holdfast/client';
import { RELEASE_HOLD } from '@holdfast/mariadb/tables';
import { connect, disconnect } from '@holdfast/migrator';
import { databasesOf } from '@holdfast/spec';

/** Ends the hold that a restore has put on the migrations. The caller then has them run. */
export async function endMigrationHold(client: AppClient, signal: AbortSignal): Promise<void> {
  if ((await client.status())?.migrations.problem === NOT_RESTORED_YET) throw new UserError(NOT_RESTORED_YET);
  const database = await client.database();
  for (const { name } of databasesOf(await client.definition())) {
    await using access = await database.access({ database: name });
    const target = await connect(access.url, signal);
    try {
      await target.connection.query(RELEASE_HOLD);
    } finally {
      await disconnect(target);
    }
  }
  await database.holdMigrationCommand(undefined);
}
