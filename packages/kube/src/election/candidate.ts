/**
 * A candidate in a leader election. It reads the Lease and creates, takes, renews or releases it, always with the
 * version that it saw as a precondition. If a write's response is lost, the next read reveals the outcome.
 */
import type { KubeClient } from '../kube-client.ts';
import { alreadyExists, isConflict } from '../kube-error.ts';
import { RESOURCE_TYPES } from '../kube-object.ts';
import {
  decide,
  heldLease,
  isOnSilentNode,
  releasedLease,
  seen,
  type CoordinationLease,
  type LeaseClaim,
  type LeaseDecision,
  type SeenLease,
} from './lease.ts';

export class LeaderCandidate {
  readonly #client: KubeClient;
  readonly #claim: LeaseClaim;
  #seen: SeenLease | undefined;

  constructor(client: KubeClient, claim: LeaseClaim) {
    this.#client = client;
    this.#claim = claim;
  }

  /** The holder of the Lease when it was last read, if it had one. */
  get holder(): string | undefined {
    const holder = this.#seen?.lease?.spec?.holderIdentity;
    return holder === '' ? undefined : holder;
  }

  get isHolderSilent(): boolean {
    return isOnSilentNode(this.#seen?.lease, this.#claim.nodes);
  }

  /**
   * Makes one attempt to acquire or renew the Lease within `timeout` ms.
   * @returns whether this process now holds it
   */
  async attempt(timeout: number, signal?: AbortSignal): Promise<boolean> {
    const bound = AbortSignal.any([
      AbortSignal.timeout(Math.max(0, Math.round(timeout))),
      ...(signal === undefined ? [] : [signal]),
    ]);
    if (await this.#renewUnseen(bound)) return true;
    const lease = await this.#client.get<CoordinationLease>(RESOURCE_TYPES.Lease, this.#claim, bound);
    this.#seen = seen(this.#seen, lease, performance.now());
    const decision = decide(this.#seen, this.#claim, performance.now());
    return decision.do !== 'wait' && this.#write(decision, bound);
  }

  /** Releases the Lease if this process still holds it, so that others need not wait for it to expire. */
  async releaseLease(timeout: number): Promise<void> {
    const lease = this.#seen?.lease;
    if (lease?.spec?.holderIdentity !== this.#claim.identity) return;
    const signal = AbortSignal.timeout(Math.max(0, Math.round(timeout)));
    this.#seen = undefined;
    try {
      await this.#client.replace(releasedLease(lease, Date.now()), { signal });
    } catch (error) {
      if (!isConflict(error)) throw error; // A conflict means that another candidate already has it.
    }
  }

  /** A renewal usually needs no read, because no other candidate changes a Lease that this one holds. */
  async #renewUnseen(signal: AbortSignal): Promise<boolean> {
    if (this.#seen?.lease?.spec?.holderIdentity !== this.#claim.identity) return false;
    return this.#write({ do: 'renew' }, signal);
  }

  async #write(decision: LeaseDecision, signal: AbortSignal): Promise<boolean> {
    const before = this.#seen?.lease;
    const desired = heldLease(before, this.#claim, Date.now());
    try {
      const lease =
        decision.do === 'create'
          ? await this.#client.create(desired, { signal })
          : await this.#client.replace(desired, { signal });
      this.#seen = { lease, since: performance.now() };
      return true;
    } catch (error) {
      if (isConflict(error) || alreadyExists(error)) {
        this.#seen = undefined; // The cached Lease is stale.
        return false;
      }
      throw error;
    }
  }
}
