/** Waits for the states of three members that the tests of storage faults start from or expect. */
import type { DatabaseLease } from '../src/cluster/lease.ts';
import { mayDiffer } from '../src/verify/comparison-record.ts';
import { until } from '@holdfast/testing/command';
import type { ReplicatedDatabase } from './replicated.ts';
import { redundant } from './volumes.ts';

export const ALL = ['db-1', 'db-2', 'db-3'];

export async function rolesOf(
  database: ReplicatedDatabase,
): Promise<{ primary: string; standby: string; third: string }> {
  await redundant(database);
  const lease = await database.healthy();
  const primary = lease.primary ?? '';
  const standby = lease.standby?.id ?? '';
  return { primary, standby, third: ALL.find((id) => id !== primary && id !== standby) ?? '' };
}

/** After a schema change, members clone the primary until the standby has been compared with it. */
export async function standbyIsDonor(database: ReplicatedDatabase): Promise<void> {
  await until(
    () => `the standby has been compared, and may be a donor: ${database.logs()}`,
    async () => {
      const lease = await database.lease();
      const { comparison, standby } = lease;
      return comparison?.comparedAt !== undefined && standby !== null && !mayDiffer(lease, standby.id);
    },
  );
}

export async function blocked(database: ReplicatedDatabase, why: RegExp): Promise<DatabaseLease> {
  await until(
    () => `the members stop and ask: ${database.logs()}`,
    async () => why.test((await database.lease()).blocked ?? ''),
  );
  return database.lease();
}
