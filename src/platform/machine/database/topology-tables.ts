/** Rejects a topology change that the database's tables rule out, before any server restarts. */
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { UserError } from '../../../base/errors.ts';
import type { App } from '../../../app/model.ts';
import { hasSeveralServers } from '../../../app/several-servers.ts';
import { historyFile } from '../../../database/cluster/agent-server.ts';
import { FileLeaseStore } from '../../../database/cluster/file-lease-store.ts';
import { NO_LEASE, topologyOf } from '../../../database/cluster/lease.ts';
import { serverPaths } from '../../../database/server/server-config.ts';
import { storedTables } from '../../../database/tables/stored-tables.ts';
import { changeRefusal } from '../../../database/tables/table-safety.ts';
import type { MachineContext } from '../instances/environment.ts';
import { memberFolder } from './member-processes.ts';
import { DATABASE } from '../processes/process-record.ts';
import { leaseFolder, type StateFolder } from '../state/state-folder.ts';

/**
 * Data that already has the desired topology is never rejected.
 * @throws UserError that lists each table and its fix
 */
export async function requireSafeTables({ database }: App, { state, shell }: MachineContext): Promise<void> {
  if (!hasSeveralServers(database)) return;
  const { present, data } = await presentData(state);
  if (present === undefined || present === database.topology || !existsSync(data)) return;
  const tables = await storedTables(data, database.name, {
    searchPath: shell['PATH'] ?? '',
    scratch: tmpdir(),
  });
  const refusal = changeRefusal(tables, database.topology);
  if (refusal !== undefined)
    throw new UserError(
      `database.topology: ${refusal}\nKeep topology: ${present}, apply these statements in a migration, and then change it.`,
    );
}

/** Returns the data's current topology, if it is known, and the primary's data directory. */
async function presentData(state: StateFolder): Promise<{ present: string | undefined; data: string }> {
  const folder = leaseFolder(state);
  const lease = existsSync(folder) ? await new FileLeaseStore(folder).read() : NO_LEASE;
  // A member's data has a history file, so it is not mistaken for a single server's when the lease is lost.
  const present = topologyOf(lease) ?? (existsSync(historyFile(state.database)) ? undefined : 'single');
  return { present, data: serverPaths(memberFolder(state, lease.primary ?? DATABASE)).data };
}
