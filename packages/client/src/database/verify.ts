/** Asks the primary's agent to compare all servers, and follows it. The request is in the lease, so it outlives a failover. */
import { randomUUID } from 'node:crypto';
import { OperationError, sleepOrThrow, UserError } from '@holdfast/base';
import type { DatabaseLease, LeaseStore } from '@holdfast/mariadb-ha/cluster';
import {
  comparisonStatus,
  type ComparisonStatus,
  type Difference,
  type VerifyRequest,
} from '@holdfast/mariadb-ha/status';
import { hasSeveralServers } from '@holdfast/mariadb/options';
import type { AppClient } from '../app-client.ts';
import { databaseStatusOf } from './health.ts';

/** All values are in ms. */
const TIMING = {
  poll: 200,
  /** How long no primary may work on the request, which covers a failover. */
  unattended: 60_000,
  withdrawal: 5_000,
} as const;

export interface VerifyOptions {
  /** Re-clones every server that differs from the primary. */
  readonly repair: boolean;
  /** Receives the status at each poll. */
  readonly onProgress?: (status: ComparisonStatus) => void;
}

/** Its state is never `comparing`, and `repaired` has only the repairs since the request. */
export interface VerifyResult extends ComparisonStatus {
  /** Every difference that was seen, including those that are repaired now. */
  readonly found: readonly Difference[];
}

/** @throws UserError when the database has only one server, and OperationError when no primary takes the request */
export async function verifyServers(
  client: AppClient,
  options: VerifyOptions,
  signal: AbortSignal,
): Promise<VerifyResult> {
  const database = await databaseStatusOf(client);
  if (!hasSeveralServers(database))
    throw new UserError(
      `there is nothing to compare with topology ${database.topology}: only replication and galera have several servers that Holdfast runs`,
    );
  return requestComparison(await (await client.database()).leaseStore(), options, signal);
}

export async function requestComparison(
  store: LeaseStore,
  { repair, onProgress }: VerifyOptions,
  signal: AbortSignal,
): Promise<VerifyResult> {
  const request = { id: randomUUID(), repair };
  const earlier = await repairTimes(store, signal);
  const found = new Map<string, Difference>();
  try {
    for await (const { status, isAnswered } of follow(store, request, signal)) {
      for (const one of isAnswered ? status.differences : []) found.set(JSON.stringify(one), one);
      if (isAnswered && isFinal(status, repair)) {
        const repaired = (status.repaired ?? []).filter(({ at }) => !earlier.has(at));
        return { ...status, state: verdictOf(status), repaired, found: [...found.values()] };
      }
      onProgress?.(status);
    }
    throw new OperationError('the comparison has ended without a result');
  } catch (error) {
    await withdraw(store, request).catch(() => undefined);
    throw error;
  }
}

async function repairTimes(store: LeaseStore, signal: AbortSignal): Promise<ReadonlySet<number>> {
  return new Set((await store.read(signal)).comparison?.repaired.map(({ at }) => at));
}

/** Writes the request as soon as the lease has room for it, and yields the status at each poll. */
async function* follow(
  store: LeaseStore,
  request: VerifyRequest,
  signal: AbortSignal,
): AsyncGenerator<{ readonly status: ComparisonStatus; readonly isAnswered: boolean }, never> {
  let attendedAt = performance.now();
  let isAnswered = false;
  for (; ; await sleepOrThrow(TIMING.poll, signal)) {
    const lease = await store.read(signal);
    const status = comparisonStatus(lease);
    isAnswered ||= lease.comparison?.answered === request.id;
    if (!isAnswered && isFree(lease)) await store.change(lease, { verify: request }, signal);
    if (isAttended(lease)) attendedAt = performance.now();
    else if (performance.now() - attendedAt > TIMING.unattended) throw unattended(lease);
    if (status !== undefined) yield { status, isAnswered };
  }
}

function isAttended({ comparison, state, blocked }: DatabaseLease): boolean {
  return comparison !== null && state === 'active' && blocked === null;
}

/** Requests take turns. */
function isFree({ verify, comparison }: DatabaseLease): boolean {
  return verify === null || verify.id === comparison?.answered;
}

function isFinal({ state }: ComparisonStatus, repair: boolean): boolean {
  return !repair || state !== 'repairing';
}

/** A schema change after the comparison does not change its result. */
function verdictOf({ state, differences, problem }: ComparisonStatus): VerifyResult['state'] {
  if (differences.length > 0) return state;
  return problem === undefined ? 'equal' : 'failed';
}

function unattended({ comparison }: DatabaseLease): OperationError {
  return new OperationError(
    comparison === null
      ? 'the primary does not compare servers, because it is not running. See: holdfast database status'
      : 'the servers cannot be compared without a primary. See: holdfast database status',
  );
}

/** A request that stayed in the lease could repair a server later, when that is no longer expected. */
async function withdraw(store: LeaseStore, { id }: VerifyRequest): Promise<void> {
  const limit = AbortSignal.timeout(TIMING.withdrawal);
  for (let lease = await store.read(limit); lease.verify?.id === id; lease = await store.read(limit))
    await store.change(lease, { verify: null }, limit);
}
