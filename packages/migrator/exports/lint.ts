/** Finds migrations that would break running code or lock tables, from the files and from recorded statements. */
export { lintMigrations, type LintOptions, type LintReport } from '../src/lint/lint-migrations.ts';
export { describeReport, githubAnnotations, problemAnnotations } from '../src/lint/lint-report.ts';
export {
  mergedRecordings,
  parseRecording,
  recordingName,
  recordingText,
  type RecordedStatement,
  type StatementRecording,
} from '../src/lint/recording.ts';
export {
  recordStatements,
  type RecordProgress,
  type StatementRecord,
} from '../src/record/record-statements.ts';
export { isPlainSetting, leadingWords } from '../src/sql/allowed-statement.ts';
export { altersTable } from '../src/sql/altered-table.ts';
