/** Observes the migration Jobs of each database, and combines the results. Pure. */
import { defined } from '@holdfast/base';
import {
  combinedContracts,
  combinedMigrations,
  type MigrationsObservation,
  type NamedDatabase,
} from '@holdfast/engine/platform';
import type { App } from '@holdfast/spec';
import type { AppRef, ClusterView } from '../cluster-view.ts';
import { clusterMigrations, type ClusterMigrations } from '../objects/migration-sources.ts';
import { ANNOTATIONS } from '../objects/names.ts';
import type { ConfigMap, Job, Pod } from './kinds.ts';
import { observeMigrations, type MigrationsInput } from './observe-migrations.ts';

interface JobsInput extends AppRef {
  readonly view: ClusterView;
  readonly now: number;
}

/** @param skipped the hashes of the sets that count as applied without a Job, separated by spaces */
export function observeAllMigrations(
  { desired, active }: Readonly<Record<'desired' | 'active', App>>,
  skipped: string | undefined,
  input: JobsInput,
): MigrationsObservation {
  const sets = clusterMigrations(desired).map((database) => {
    const { set } = database;
    const observed = observeMigrations({
      ...jobsOf(database, input),
      set,
      active: undefined,
      skipped: skipped?.split(' ').find((one) => one === set),
      files: countFiles(database, input),
    });
    return { ...database, observed };
  });
  const contract = combinedContracts(observeContracts(active, input));
  return { ...combinedMigrations(sets), ...defined({ contract }) };
}

/** A migration command has no contract phase. */
export function observeContracts(
  active: App,
  input: JobsInput,
): (ClusterMigrations & { readonly contract: MigrationsObservation['contract'] })[] {
  return clusterMigrations(active).map((database) => {
    const { set, command } = database;
    if (command !== undefined) return { ...database, contract: { set, state: 'none', files: [] } };
    const { contract } = observeMigrations({
      ...jobsOf(database, input),
      set: undefined,
      active: set,
      files: 0,
    });
    return { ...database, contract };
  });
}

function jobsOf(
  { name, isMain }: NamedDatabase,
  input: JobsInput,
): Pick<MigrationsInput, 'jobs' | 'pods' | 'now'> {
  const { view, now } = input;
  const jobs = view.of<Job>('Job', input).filter(({ metadata: { annotations = {} } }) => {
    return (
      annotations[ANNOTATIONS.template] && annotations[ANNOTATIONS.database] === (isMain ? undefined : name)
    );
  });
  return { jobs, pods: view.of<Pod>('Pod', input), now };
}

/** The number of files in an image is unknown. */
function countFiles({ files }: ClusterMigrations, { view, namespace }: JobsInput): number {
  if (files === undefined || 'image' in files) return 0;
  const map = view.get<ConfigMap>('ConfigMap', { namespace, name: files.configMap });
  return Object.keys(map?.data ?? {}).filter((file) => file.endsWith('.sql')).length;
}
