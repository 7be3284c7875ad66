/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export type { MigrationFile, MigrationPhase, Statement } from '../src/files/migration-set.ts';
export { MigrationFailure } from '../src/migration-failure.ts';
export type { FileState } from '../src/plan.ts';
