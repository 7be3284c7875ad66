/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { commandLine } from '../src/command-line.ts';
export { targetOf, type CommandContext } from '../src/command.ts';
export { replicaUrls } from '../src/migrate/migrate-database.ts';
export { PLATFORMS } from '../src/platforms.ts';
