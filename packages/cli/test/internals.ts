/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { commandLine } from '../src/command-line.ts';
export { targetOf, type CommandContext } from '../src/command.ts';
export { replicaUrls } from '../src/migrate/migrate-database.ts';
export { dumpDatabase } from '../src/operations/database/dump.ts';
export type { ImportResult } from '../src/operations/database/import.ts';
export { importVolume } from '../src/operations/volumes/transfer.ts';
export { END_MARKER, IMPORT_SCRIPT } from '../src/operations/volumes/volume-scripts.ts';
export { PLATFORMS } from '../src/platforms.ts';
