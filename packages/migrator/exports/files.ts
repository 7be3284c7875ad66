/** Reads a folder of migrations, and says in which phase of a release each belongs. */
export { canonical } from '../src/files/file-names.ts';
export { compareVersions, type MigrationSet } from '../src/files/migration-set.ts';
export { placeholderFile } from '../src/files/placeholders.ts';
export { parseMigrations, readMigrations, type SourceFile } from '../src/files/source.ts';
export {
  failureReportText,
  readFailureReport,
  readNames,
  readReport,
  reportText,
  type JobReport,
} from '../src/job-report.ts';
export {
  appliedContract,
  divideByContract,
  hasContract,
  lastContract,
  missingContractText,
  type ReleasePhase,
} from '../src/release-phase.ts';
export { isSupersededIn, FURTHER_URL_PREFIX, SET_VARIABLES } from '../src/set-variables.ts';
