/** Reports a database's members, and what would happen if its primary failed now. */
import { defined, pollUntil, UserError } from '@holdfast/base';
import type { Status } from '@holdfast/engine/status';
import type { DatabaseLease } from '@holdfast/mariadb-ha/cluster';
import {
  comparisonStatus,
  failoverReadiness,
  isUnverified,
  outageText,
  type FailoverReadiness,
} from '@holdfast/mariadb-ha/status';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { AppClient } from '../app-client.ts';
import { unreplicatedRows } from './members.ts';

export interface DatabaseHealth {
  readonly database: Status['database'];
  /** Only a database with several servers has a lease. */
  readonly lease: DatabaseLease | undefined;
  readonly failover: FailoverReadiness;
}

/** How long a report waits for the comparison after a schema change, in ms. Values that depend on the server differ from the first row. */
const COMPARISON = { interval: 100, timeout: 5_000 } as const;

export async function databaseHealth(client: AppClient, signal: AbortSignal): Promise<DatabaseHealth> {
  const database = await databaseStatusOf(client);
  // A single server keeps running while its change to several is held back.
  const lease =
    hasSeveralServers(database) && database.members?.length !== 1
      ? await comparedLease(client, signal)
      : undefined;
  // The lease is newer than the controller's status.
  const comparison = defined({ comparison: comparisonStatus(lease) });
  return { database: { ...database, ...comparison }, lease, failover: failoverOf(database, lease) };
}

async function comparedLease(client: AppClient, signal: AbortSignal): Promise<DatabaseLease> {
  const store = await (await client.database()).leaseStore();
  const compared = async (): Promise<DatabaseLease | false> => {
    const lease = await store.read(signal);
    return !(lease.state === 'active' && isUnverified(lease, lease.standby?.id)) && lease;
  };
  return (await pollUntil(compared, { ...COMPARISON, signal })) ?? store.read(signal);
}

/** @throws UserError when the application has no database */
export async function databaseStatusOf(client: AppClient): Promise<Status['database']> {
  const status = await client.status();
  if (status === undefined || status.database.topology === 'none')
    throw new UserError('the application has no database');
  return (await client.database()).withDetails(status.database);
}

/** Reads the lease of a database with several servers, which names the primary and its standby. */
export async function readLease(client: AppClient, signal: AbortSignal): Promise<DatabaseLease> {
  const store = await (await client.database()).leaseStore();
  return store.read(signal);
}

/** Says what would happen if the primary failed now, or what has happened if it has failed already. */
export function failoverOf(
  database: Status['database'],
  lease: DatabaseLease | undefined,
): FailoverReadiness {
  const { topology, state, switchingTo, members = [] } = database;
  if (switchingTo !== undefined)
    return { sentence: `A switchover to ${switchingTo} is under way.`, isSafe: false };
  const outage = lease && outageText(lease, members);
  if (outage !== undefined) return { sentence: outage, outage, isSafe: false };
  if (topology === 'single' && state !== 'ready')
    return { sentence: 'The only server is down, so there is none to take over.', isSafe: false };
  return readinessOf(database, lease);
}

/** The members' own reports are newer than the lease, which names a standby that has stopped until the primary replaces it. */
function readinessOf(
  { topology, members = [] }: Status['database'],
  lease: DatabaseLease | undefined,
): FailoverReadiness {
  if (unreplicatedRows(members).length > 0)
    return {
      sentence: 'A failover would lose the rows of tables that are not replicated: see the warnings.',
      isSafe: false,
    };
  const standby = members.find(({ id }) => id === lease?.standby?.id);
  const isDown = lease !== undefined && standby !== undefined && standby.state !== 'ready';
  return failoverReadiness(topology, isDown ? { ...lease, standby: null } : lease, standby?.behind);
}
