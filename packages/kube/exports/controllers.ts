/** Informers, a work queue and leader election, from which controllers are built. */
export { lead } from '../src/election/leader-election.ts';
export type { CoordinationLease } from '../src/election/lease.ts';
export { Informer, type InformerOptions } from '../src/watch/informer.ts';
export { KeyedQueue } from '../src/watch/keyed-queue.ts';
