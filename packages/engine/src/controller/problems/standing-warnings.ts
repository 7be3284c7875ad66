/** Standing warnings describe how an application is built, so they stay until the user changes or acknowledges that. Pure. */
import { isOmittedTable } from '@holdfast/backup/status';
import { defined } from '@holdfast/base';
import { isTableWarning } from '@holdfast/mariadb/tables';
import type { Status } from '../../platform/status.ts';

export function isStanding(warning: string): boolean {
  return isTableWarning(warning) || isOmittedTable(warning);
}

/** Returns the standing warnings that contain a text of the file's `acknowledge`. Nothing else can be acknowledged. */
export function acknowledgedWarnings({ acknowledge = [], database, backup }: Status): string[] {
  const all = [
    ...(database.members ?? []).flatMap(({ warnings = [] }) => warnings),
    ...(backup?.omitted ?? []),
  ];
  return all.filter((warning) => isStanding(warning) && acknowledge.some((text) => warning.includes(text)));
}

/** The result is only for display, because decisions such as the failover readiness need every warning. */
export function withoutAcknowledged<Reported extends Status>(status: Reported): Reported {
  const hidden = acknowledgedWarnings(status);
  if (hidden.length === 0) return status;
  const shown = (warnings: readonly string[] = []): string[] =>
    warnings.filter((one) => !hidden.includes(one));
  const { database, backup } = status;
  const members = database.members?.map((member) => ({ ...member, warnings: shown(member.warnings) }));
  return {
    ...status,
    database: { ...database, ...defined({ members }) },
    ...(backup && { backup: { ...backup, omitted: shown(backup.omitted) } }),
  };
}
