/** Internals that tests, benchmarks and scripts outside this package use. The product never imports them. */
export { requestComparison } from '../src/database/verify.ts';
export { productionChecklist, type ChecklistItem } from '../src/production/checklist.ts';
export { fileLines } from '../src/production/file-lines.ts';
export { END_MARKER, IMPORT_SCRIPT } from '../src/volumes/volume-scripts.ts';
