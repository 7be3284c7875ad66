/** Tells whether an application with several sites may write at this one. Pure. */
import type { PhaseInput } from './phase.ts';

type Facts = Pick<PhaseInput, 'desired' | 'observed'>;

/** A staging copy on a machine has the key, but no backup process. */
export function siteRole({ desired, observed: { backup } }: Facts): string {
  if (desired.latest.app.backup?.site === undefined || backup === undefined) return 'primary';
  return backup.site?.role ?? 'unknown';
}

/** Instances wait for the site's role, but not for a backup process that fails, because the database may well be open. */
export function awaitsRole(facts: Facts): boolean {
  return !mayWrite(facts) && facts.observed.backup?.state !== 'failed';
}

export function mayWrite(facts: Facts): boolean {
  return facts.desired.replica === undefined && siteRole(facts) === 'primary';
}
