/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { RESTART_BACKOFF, STABLE_AFTER } from '../src/backoff.ts';
export { encode } from '../src/calls/messages.ts';
export { SILENCE_LIMITS } from '../src/liveness/silence.ts';
