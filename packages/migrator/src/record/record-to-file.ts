/** Records the statements of a running application, and merges them into a recording file. */
import { readIfThere, writeFileSafely } from '@holdfast/base/files';
import { serviceOf } from '@holdfast/mariadb/accounts';
import { recordStatements, type RecordOptions, type StatementRecord } from './record-statements.ts';
import {
  mergedRecordings,
  parseRecording,
  recordingText,
  type RecordedStatement,
  type StatementRecording,
} from '../lint/recording.ts';

const nothing: StatementRecording = { statements: [], rows: [] };

export interface WrittenRecording extends Pick<StatementRecord, 'counts'> {
  /** What the file now contains. */
  readonly recording: StatementRecording;
  /** The number of its statements that are new. */
  readonly added: number;
}

interface FileOptions extends RecordOptions {
  readonly file: string;
  /** Discards what the file already contains. */
  readonly isReplaced: boolean;
}

export async function recordToFile({ file, isReplaced, ...options }: FileOptions): Promise<WrittenRecording> {
  // The file is read first, so that an unreadable one is reported before anything is recorded.
  const before = isReplaced ? nothing : await recordingIn(file);
  const { statements, counts } = await recordStatements(options);
  const recording = mergedRecordings(before, { statements: statements.map(named), rows: [] });
  await writeFileSafely(file, recordingText(recording));
  return { recording, added: recording.statements.length - before.statements.length, counts };
}

async function recordingIn(file: string): Promise<StatementRecording> {
  const text = await readIfThere(file);
  return text === undefined ? nothing : parseRecording(file, text);
}

/** Replaces account names by the names of their services. */
function named(statement: RecordedStatement): RecordedStatement {
  return { ...statement, seen: (statement.seen ?? []).map(serviceOf) };
}
