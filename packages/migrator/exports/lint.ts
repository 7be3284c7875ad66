/** Finds migrations that would break running code or lock tables, from the files and from recorded statements. */
export { lintMigrations, type LintReport } from '../src/lint/lint-migrations.ts';
export { describeReport, githubAnnotations, problemAnnotations } from '../src/lint/lint-report.ts';
export { parseRecording, recordingName, type StatementRecording } from '../src/lint/recording.ts';
export type { RecordProgress } from '../src/record/record-statements.ts';
export { recordToFile, type WrittenRecording } from '../src/record/record-to-file.ts';
export { mayFailOnRows } from '../src/sql/row-dependence.ts';
