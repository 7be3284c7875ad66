/** `holdfast migrate record` records the statements that the running version sends, for `migrate lint`. */
import { join } from 'node:path';
import {
  recordingName,
  recordToFile,
  type RecordProgress,
  type WrittenRecording,
} from '@holdfast/migrator/lint';
import type { CommandContext, CommonOptions } from '../command.ts';
import { print, printJson } from '../display/output.ts';
import { durationOf } from '../duration-option.ts';
import { databaseToRecord } from './application-database.ts';

export interface MigrateRecordOptions extends CommonOptions {
  /** How long to record, such as `5m`. */
  readonly for: string;
  /** The output file. The default is in the migrations folder. */
  readonly recording?: string;
  /** Discards what the file already contains. */
  readonly anew?: boolean;
}

/**
 * Records until the time is up or Ctrl-C, and merges the statements into the file.
 * @returns 0
 */
export async function migrateRecord(
  folder: string | undefined,
  options: MigrateRecordOptions,
  context: CommandContext,
): Promise<number> {
  const durationMs = durationOf('--for', options.for);
  const database = await databaseToRecord(folder, options, context);
  const file = options.recording ?? join(database.folder, recordingName);
  const { url, accounts } = database;
  const written = await recordToFile({
    file,
    isReplaced: options.anew === true,
    url,
    durationMs,
    ...(accounts === undefined ? {} : { accounts }),
    signal: context.interrupted,
    progress: (event) => {
      print(context, describeProgress(event, options.for), 'stderr');
    },
  });
  const { added, recording, counts } = written;
  if (options.json === true) printJson(context, { file, added, ...recording, counts });
  else for (const line of describeRecord(file, written)) print(context, line);
  return 0;
}

function describeProgress(event: RecordProgress, time: string): string {
  switch (event.kind) {
    case 'leftover':
      return event.what;
    case 'recording':
      return `recording for ${time}, or until Ctrl-C: the server's general log is switched on meanwhile, which slows it down`;
    case 'ended':
      return "the server's general log is as it was before";
  }
}

function describeRecord(file: string, { counts, added, recording }: WrittenRecording): string[] {
  const { seen, unclear, refused, beyond } = counts;
  const left: readonly (readonly [number, string])[] = [
    [unclear, 'whose literals could not be separated from the SQL'],
    [refused, 'distinct statements that cannot run on their own, such as those on temporary tables'],
    [beyond, 'beyond the limit of distinct statements'],
  ];
  return [
    `${seen} statements seen; ${file} has ${recording.statements.length}, of which ${added} are new`,
    ...left.flatMap(([count, why]) => (count === 0 ? [] : [`left out: ${count} ${why}`])),
  ];
}
