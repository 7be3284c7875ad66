/** Finds the topology for which a `migrate` command checks tables. */
import { resolve } from 'node:path';
import { UserError } from '@holdfast/base';
import { hasSeveralServers, type SeveralServers } from '@holdfast/mariadb/options';
import { migratedDatabases } from '@holdfast/spec';
import { loadApp } from '@holdfast/spec/parse';
import type { CommandContext, CommonOptions } from '../command.ts';

export interface TopologyOptions extends CommonOptions {
  /** `replication` or `galera`. */
  readonly topology?: string;
}

/** @throws UserError for any other value */
export function namedTopology({ topology }: TopologyOptions): SeveralServers | undefined {
  if (topology === undefined || topology === 'replication' || topology === 'galera') return topology;
  throw new UserError(`--topology is replication or galera, not "${topology}"`);
}

/**
 * Returns the topology of the nearest application, if the folder holds its migrations. A missing or invalid
 * holdfast.yaml is not an error here.
 */
export async function topologyOfFolder(
  migrations: string,
  options: CommonOptions,
  { cwd }: CommandContext,
): Promise<SeveralServers | undefined> {
  const loaded = await loadApp(options.app, cwd).catch(() => undefined);
  if (loaded === undefined || !hasSeveralServers(loaded.app.database)) return undefined;
  const isOwn = migratedDatabases(loaded.app).some(
    (one) => resolve(loaded.folder, one.migrations.path) === resolve(cwd, migrations),
  );
  return isOwn ? loaded.app.database.topology : undefined;
}
