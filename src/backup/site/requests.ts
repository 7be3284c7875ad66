/** What commands ask the backup process of a site. A promotion is `secrets`, `release` and `promote`, each of which can be repeated. */
import type { ApplicationState, UserSecrets } from '../archive/application-state.ts';
import type { RestorePlan } from '../restore/plan-restore.ts';
import type { BackupStatus } from '../report.ts';

export interface PromotionGoal {
  /** It does not wait for the primary site, so writes may be lost. */
  readonly isForced: boolean;
  /** The primary site that the user has meant. */
  readonly writer?: string | undefined;
  /** An earlier point than the archive's end. */
  readonly plan?: RestorePlan | undefined;
}

export type SiteRequest =
  | { readonly kind: 'status' }
  | { readonly kind: 'follow' | 'verify' | 'rehearse' | 'probe' }
  | { readonly kind: 'secrets'; readonly identities: readonly string[] }
  | ({ readonly kind: 'release' } & PromotionGoal)
  | ({ readonly kind: 'promote'; readonly holdsMigrations: boolean } & PromotionGoal);

export interface SiteResult {
  readonly status: BackupStatus;
  readonly warnings?: readonly string[];
  /** The primary site's secrets, and those of the user's that have another value here. */
  readonly state?: ApplicationState;
  readonly outdated?: UserSecrets;
  /** The former primary site has put every write into the archive. */
  readonly isComplete?: boolean;
  readonly isHeld?: boolean | undefined;
  /** The primary site, and its tables that this one cannot have. */
  readonly writer?: string;
  readonly omitted?: readonly string[];
  readonly comparison?: SiteComparison;
  readonly rehearsal?: Rehearsal;
}

/** What the scratch copy lacked of the archive, which includes the writes during its restore. */
export interface Rehearsal {
  readonly transactions: number;
  readonly files: number;
  /** Why it took a whole restore. */
  readonly restoreReason: string | undefined;
  /** What was damaged, lost or inexact. */
  readonly problems: readonly string[];
}

export interface SiteComparison {
  /** The time of the data that was compared. */
  readonly time: number;
  readonly rows: number;
  readonly differences: readonly string[];
}
