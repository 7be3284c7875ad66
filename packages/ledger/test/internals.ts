/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export {
  Ledger,
  verifyInclusion,
  type Entry,
  type InclusionProof,
  type Receipt,
} from '../src/client/index.ts';
export { MAX_FOLLOWERS } from '../src/limits.ts';
export { LogReader } from '../src/log-reader.ts';
export { makeTables } from '../src/schema.ts';
