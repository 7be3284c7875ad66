/**
 * Decides what a candidate does with the Lease that it sees (coordination.k8s.io/v1). The clocks of two machines are
 * never compared: a Lease has expired when this process has seen it unchanged for its whole duration, by its own clock.
 */
import type { KubeObject, ObjectMeta } from '../kube-object.ts';

export interface CoordinationLease extends KubeObject {
  readonly spec?: {
    readonly holderIdentity?: string;
    readonly leaseDurationSeconds?: number;
    /** RFC 3339 with exactly six fractional digits. */
    readonly acquireTime?: string;
    readonly renewTime?: string;
    readonly leaseTransitions?: number;
  };
}

/** All times are in ms, and `duration` > `renewDeadline` > `retry`. */
export interface LeaseTimes {
  /** How long other candidates wait after the last renewal that they saw. */
  readonly duration: number;
  /** A leader stops this long after the start of its last successful renewal. */
  readonly renewDeadline: number;
  /** The interval between attempts. */
  readonly retry: number;
}

export const LEASE_TIMES: LeaseTimes = { duration: 15_000, renewDeadline: 10_000, retry: 1_000 };

/** The annotation that names the holder's node. */
const HOLDER_NODE = 'holdfast.dev/node';

/** What a candidate knows about the cluster's nodes. */
export interface KnownNodes {
  readonly own: string;
  readonly silent: { has(node: string): boolean };
}

/** The Lease as last read, and since when it has had this version, in ms on a monotonic clock. */
export interface SeenLease {
  readonly lease: CoordinationLease | undefined;
  readonly since: number;
}

export type LeaseDecision =
  | { readonly do: 'create' | 'renew' | 'take' }
  | { readonly do: 'wait'; readonly holder: string };

/**
 * A holder on a silent node that has also missed a renewal is not waited for: two observers then agree that it is gone.
 * @param now from the same clock as `since`
 */
export function decide(
  { lease, since }: SeenLease,
  { identity, times, nodes }: LeaseClaim,
  now: number,
): LeaseDecision {
  if (lease === undefined) return { do: 'create' };
  const holder = lease.spec?.holderIdentity ?? '';
  if (holder === identity) return { do: 'renew' };
  const patience = isOnSilentNode(lease, nodes) ? 2 * times.retry : durationOf(lease);
  if (holder === '' || now - since >= patience) return { do: 'take' };
  return { do: 'wait', holder };
}

function durationOf({ spec }: CoordinationLease): number {
  return (spec?.leaseDurationSeconds ?? 0) * 1_000;
}

/** The annotation counts only for the holder that wrote it, because another writer of the Lease may leave it as it is. */
export function isOnSilentNode(lease: CoordinationLease | undefined, nodes: KnownNodes | undefined): boolean {
  const [holder, node = ''] = lease?.metadata.annotations?.[HOLDER_NODE]?.split('@') ?? [];
  return holder === lease?.spec?.holderIdentity && nodes?.silent.has(node) === true;
}

/** Records a read, and keeps `since` if the version is unchanged. */
export function seen(
  before: SeenLease | undefined,
  lease: CoordinationLease | undefined,
  now: number,
): SeenLease {
  const version = lease?.metadata.resourceVersion;
  const isSame = before !== undefined && before.lease?.metadata.resourceVersion === version;
  return { lease, since: isSame ? before.since : now };
}

export interface LeaseClaim {
  readonly namespace: string;
  readonly name: string;
  readonly identity: string;
  readonly times: LeaseTimes;
  readonly nodes?: KnownNodes | undefined;
}

/**
 * Returns the Lease with this process as its holder. `at` (ms since the epoch) is informational, and no decision
 * depends on it.
 */
export function heldLease(
  before: CoordinationLease | undefined,
  claim: LeaseClaim,
  at: number,
): CoordinationLease {
  const { namespace, name, identity, times } = claim;
  const { holderIdentity, acquireTime, leaseTransitions = 0, ...rest } = before?.spec ?? {};
  const now = microTime(at);
  const isOurs = holderIdentity === identity;
  return {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: withHolderNode(before?.metadata ?? { namespace, name }, claim),
    spec: {
      ...rest,
      holderIdentity: identity,
      leaseDurationSeconds: Math.ceil(times.duration / 1_000),
      acquireTime: isOurs && acquireTime !== undefined ? acquireTime : now,
      renewTime: now,
      leaseTransitions: isOurs || before === undefined ? leaseTransitions : leaseTransitions + 1,
    },
  };
}

function withHolderNode(metadata: ObjectMeta, { identity, nodes }: LeaseClaim): ObjectMeta {
  if (nodes === undefined) return metadata;
  return { ...metadata, annotations: { ...metadata.annotations, [HOLDER_NODE]: `${identity}@${nodes.own}` } };
}

/** Returns the released Lease, which the next candidate can take immediately. */
export function releasedLease(held: CoordinationLease, at: number): CoordinationLease {
  const spec = { ...held.spec, holderIdentity: '', leaseDurationSeconds: 1, renewTime: microTime(at) };
  return { ...held, spec };
}

/** Formats a Kubernetes MicroTime, which needs six fractional digits. */
function microTime(at: number): string {
  return new Date(at).toISOString().replace('Z', '000Z');
}
