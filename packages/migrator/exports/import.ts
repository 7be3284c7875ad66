/** Imports dumps and live databases, and adopts another tool's history. */
export { adoptDatabase, baselineDatabase, type AdoptionReport } from '../src/adopt/adopt-database.ts';
export { importDump, NotEmpty, type ImportOptions, type ImportReport } from '../src/import/import-dump.ts';
export { requireNoInterruptedImport } from '../src/import/interrupted-import.ts';
export type { Script } from '../src/import/load-scripts.ts';
export { SourceDatabase } from '../src/import/source/source-database.ts';
export { LEASE_TABLES } from '../src/import/translator.ts';
