/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { LeaderTerm } from '../src/election/leader-election.ts';
export { written } from '../src/http/channels.ts';
export { REQUEST_TIMEOUT } from '../src/http/exchange.ts';
export { collectionPath } from '../src/kube-object.ts';
export { ObjectStore } from '../src/watch/object-store.ts';
