/**
 * Weighs the silence of nodes against their Leases, which their kubelets renew. The two are independent: the probes pass through the pods'
 * network, and the renewals do not. No clocks of two machines are compared. Pure.
 */
import type { CoordinationLease } from '@holdfast/kube/controllers';

export interface NodeVerdicts {
  /** The silent nodes, with the ms since their last answer. Their pods are withdrawn. A node that renews its Lease is not among them. */
  readonly silent: ReadonlyMap<string, number>;
  /** The silent nodes that have also missed a renewal. Only their pods may be deleted. */
  readonly dead: ReadonlySet<string>;
  /** The nodes that are alive although they do not answer. They are left to Kubernetes until they do. */
  readonly blocked: ReadonlySet<string>;
}

export const NO_VERDICTS: NodeVerdicts = { silent: new Map(), dead: new Set(), blocked: new Set() };

/** All values are in ms. */
const TIMING = {
  /** A renewal counts as missed when it is this late. */
  late: 5_000,
  /** A longer gap between two reads counts as only this long, because an API server that we cannot read may not accept renewals either. */
  gap: 2_000,
  /** If a node's Lease cannot be read, it counts as silent for at most this long. By then Kubernetes has marked a dead node itself. */
  unconfirmed: 60_000,
} as const;
/** A kubelet renews its Lease when this fraction of the Lease's duration has passed. */
const RENEWAL_FRACTION = 0.25;

interface Heartbeat {
  readonly version: string | undefined;
  readonly readAt: number;
  /** The node was already silent when this read began. A later version of the Lease therefore proves that it is alive. */
  readonly wasSilent: boolean;
  readonly unchangedFor: number;
  readonly isOverdue: boolean;
  readonly hasContradicted: boolean;
}

export class NodeHeartbeats {
  readonly #nodes = new Map<string, Heartbeat>();

  /** Records a read of a suspected node's Lease. */
  note(
    node: string,
    { metadata, spec }: CoordinationLease,
    { wasSilent, now }: { wasSilent: boolean; now: number },
  ): void {
    const last = this.#nodes.get(node);
    const version = spec?.renewTime ?? metadata.resourceVersion;
    const isUnchanged = last !== undefined && last.version === version;
    const unchangedFor = isUnchanged ? last.unchangedFor + Math.min(TIMING.gap, now - last.readAt) : 0;
    const interval = RENEWAL_FRACTION * 1_000 * (spec?.leaseDurationSeconds ?? Infinity);
    const hasContradicted = last !== undefined && (last.hasContradicted || (last.wasSilent && !isUnchanged));
    const isOverdue = unchangedFor > interval + TIMING.late;
    this.#nodes.set(node, { version, readAt: now, wasSilent, unchangedFor, isOverdue, hasContradicted });
  }

  /** Forgets the nodes that have answered. */
  keepOnly(suspected: ReadonlySet<string>): void {
    for (const node of this.#nodes.keys()) if (!suspected.has(node)) this.#nodes.delete(node);
  }

  /** @param unanswered for how many ms each node has not answered the probes */
  verdicts(unanswered: ReadonlyMap<string, number>): NodeVerdicts {
    const silent = new Map<string, number>();
    const dead = new Set<string>();
    const blocked = new Set<string>();
    for (const [node, ms] of unanswered) {
      const { hasContradicted = ms > TIMING.unconfirmed, isOverdue = false } = this.#nodes.get(node) ?? {};
      if (hasContradicted) blocked.add(node);
      else silent.set(node, ms);
      if (isOverdue && !hasContradicted) dead.add(node);
    }
    return { silent, dead, blocked };
  }
}
