/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { requestComparison } from '../src/database/verify.ts';
