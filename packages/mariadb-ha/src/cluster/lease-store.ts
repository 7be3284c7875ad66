import type { DatabaseLease, LeaseChange } from './lease.ts';

/** Stores the lease for all members. Every call rejects while the store is unreachable. */
export interface LeaseStore {
  read(signal: AbortSignal): Promise<DatabaseLease>;
  /**
   * Compare-and-swap: writes only if the lease is still `before`.
   * @returns the resulting lease, and whether this call wrote it
   */
  change(
    before: DatabaseLease,
    change: LeaseChange,
    signal: AbortSignal,
  ): Promise<{ readonly isDone: boolean; readonly lease: DatabaseLease }>;
  /** Resolves when the lease may have changed, and at the latest after a short time. */
  untilChanged(signal: AbortSignal): Promise<void>;
}

/** What the members of a database share: the lease store, and a way to discover each other. */
export interface Coordination {
  readonly store: LeaseStore;
  /**
   * Returns a member's current address, or undefined until it has published one. It is set only where addresses change.
   */
  readonly addressOf?: (id: string) => string | undefined;
}
