import { notBackedUp, saveKeyAdvice, UNSAVED_KEY } from '@holdfast/backup/status';
import type { App } from '@holdfast/spec';

/** The result of one `doctor` check. */
export interface Finding {
  readonly check: string;
  readonly ok: boolean;
  /** It deserves attention, and does not fail the command. */
  readonly warning?: boolean;
  readonly found: string;
  /** What to do about it, as a command where there is one. */
  readonly remedy?: string;
}

/** It does not fail `doctor`, because the application may want Holdfast's values. */
export function dotenvFinding(clash: string): Finding {
  return { check: '.env', ok: true, warning: true, found: clash };
}

/** It does not fail `doctor`, because a development copy needs no backups. */
export function backupFindings({ name, database, backup }: App): Finding[] {
  if (database === undefined || database.topology === 'external') return [];
  return [
    {
      check: 'backup',
      ok: true,
      ...(backup === undefined ? { warning: true, found: notBackedUp(name) } : { found: backup.to }),
    },
  ];
}

/** @param isExported undefined if there is no key yet */
export function keyFindings({ name, backup }: App, isExported: boolean | undefined, flags = ''): Finding[] {
  if (isExported === undefined || backup?.encrypt.length !== 0) return [];
  if (isExported) return [{ check: 'backup key', ok: true, found: 'exported' }];
  return [
    { check: 'backup key', ok: true, warning: true, found: UNSAVED_KEY, remedy: saveKeyAdvice(name, flags) },
  ];
}
