/** Decides what the role of its site means for an application. Pure. */
import type { SiteStatus } from '@holdfast/backup/status';
import { defined } from '@holdfast/base';
import type { PhaseInput, PhasePlan } from '../phase.ts';
import type { AdmitStep } from '../../release/state.ts';
import { isDeepStrictEqual } from 'node:util';

type Facts = Pick<PhaseInput, 'desired' | 'observed'>;

/** A staging copy on a machine has the key, but no backup process. */
export function siteRole({ desired, observed: { backup } }: Facts): string {
  if (desired.latest.app.backup?.site === undefined || backup === undefined) return 'primary';
  return backup.site?.role ?? 'unknown';
}

/** Instances wait for the site's role, but not for a backup process that fails, because the database may well be open. */
export function writeHoldOf(facts: Facts): PhaseInput['writeHold'] {
  if (facts.desired.replicaSite === undefined && siteRole(facts) === 'primary') return undefined;
  return { awaited: facts.observed.backup?.state === 'failed' ? undefined : "the site's role" };
}

/** Returns what takes the place of the migrations, or undefined if they may run. */
export function planSiteRole(facts: Facts): PhasePlan<AdmitStep> | undefined {
  const { replicaSite, refused } = facts.desired;
  const { site, problem } = facts.observed.backup ?? {};
  const role = siteRole(facts);
  if (role === 'replica') return { steps: asReplica(facts.desired, site), waiting: [] };
  if (role !== 'primary') {
    const reason = `it is not known yet whether this is the primary site${problem === undefined ? '' : `: ${problem}`}`;
    return { steps: [], waiting: [{ part: 'backup', reason }] };
  }
  const resumes = replicaSite !== undefined && (replicaSite.isLeaving ?? refused) !== undefined;
  return resumes ? { steps: [{ kind: 'admit', isRoleOnly: true }], waiting: [] } : undefined;
}

/** A replica gets its schema from the archive, so each version is active at once, unless it was rolled back. */
function asReplica(
  { active, latest, refused, replicaSite: stored }: Facts['desired'],
  site: SiteStatus | undefined,
): AdmitStep[] {
  const isLeaving = site?.state === 'leaving' || undefined;
  const replicaSite = defined({ forwardTo: site?.primaryUrl, isLeaving });
  const isRoleOnly = active !== undefined && (isLeaving ?? refused) !== undefined;
  return (isRoleOnly || active === latest) && isDeepStrictEqual(stored, replicaSite)
    ? []
    : [{ kind: 'admit', replica: replicaSite, isRoleOnly }];
}
