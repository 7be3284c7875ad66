/** Says what a verification has shown. It says "verified" only of a restore that equals the live data. Pure. */
import { counted } from '@holdfast/base/text';
import type { Verification } from '../archive/format.ts';

/** Only the fields of `Verification` are stored, because the others can have keys and names of files. */
export interface VerifyResult extends Verification {
  /** The problem in MariaDB's words. */
  readonly detail?: string | undefined;
  /** How many rows were compared, and how many files had changed since their snapshot. */
  readonly rows?: number | undefined;
  readonly changedFiles?: number | undefined;
  /** One clause for each difference, for each thing that was not compared, and for each table that no restore has. */
  readonly differences?: readonly string[] | undefined;
  readonly uncompared?: readonly string[] | undefined;
  readonly omitted?: readonly string[] | undefined;
}

export function isVerified({ time, verifiedAt, problem }: Verification): boolean {
  return problem === undefined && verifiedAt === time;
}

export function describeVerification(result: VerifyResult): string[] {
  const { problem, differences = [], omitted = [] } = result;
  if (differences.length > 0)
    return [
      'A restore differs from the live data:',
      ...differences.map((text) => `  ${text}`),
      'A new base backup is taken, so that later restores equal the live data. Earlier points keep the difference.',
    ];
  if (problem !== undefined) return [`The latest state could not be restored: ${result.detail ?? problem}`];
  return [
    ...(isVerified(result) ? describeEqual(result) : describeRestored(result)),
    ...omitted.map((text) => `Left out: ${text}`),
  ];
}

function describeEqual({ tables, rows = 0, files, changedFiles = 0 }: VerifyResult): string[] {
  const changed = changedFiles === 0 ? '' : `, except ${changedFiles} that changed meanwhile`;
  return [
    `Verified: a restore equals the live database at the same position, in ${counted(rows, 'row')} of ${counted(tables, 'table')} and in all definitions.`,
    ...(files === undefined
      ? []
      : [
          `The latest snapshots are intact, with ${counted(files, 'file')}, and equal the live volumes${changed}.`,
        ]),
  ];
}

function describeRestored({ tables, files, uncompared = [] }: VerifyResult): string[] {
  const intact =
    files === undefined ? '' : ` The latest snapshots are intact, with ${counted(files, 'file')}.`;
  return [
    `The latest state was restored, and its ${counted(tables, 'table')} passed CHECK TABLE.${intact}`,
    ...uncompared.map((text) => `Not compared: ${text}.`),
  ];
}
