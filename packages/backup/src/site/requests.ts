/** What commands ask the backup process of a site, and the request for a promotion as it is stored. Pure. */
import * as z from 'zod';
import type { ApplicationState, UserSecrets } from '../archive/application-state.ts';
import type { Entry } from '../archive/archive.ts';
import type { RestorePlan } from '../restore/plan-restore.ts';
import type { BackupStatus } from '../report.ts';
import { isAt } from './position.ts';

/** What the primary site had when the command checked this one. `journal` is unset if the promotion does not depend on it. */
export const checkedSchema = z.object({ secrets: z.string(), journal: z.string().optional() });
export type Checked = z.infer<typeof checkedSchema>;

/** Returns why a check no longer holds. */
export function changeSince(checked: Checked, current: Checked): string | undefined {
  if (checked.secrets !== current.secrets) return "the primary site's secrets have changed meanwhile";
  return (checked.journal ?? current.journal) === current.journal
    ? undefined
    : 'the primary site has run migrations or a restore since this site was checked';
}

/** A turn ends with a promotion, even if that is of the same site, and with a restore or a gap. */
export function turnOf({ writer, segment }: Pick<Entry, 'writer' | 'segment'>): string {
  return `${writer} ${segment}`;
}

const orderSchema = z.object({
  id: z.string(),
  /** It does not wait for the primary site, so writes may be lost. */
  isForced: z.boolean(),
  /** The primary site's turn that the user has meant. */
  turn: z.string(),
  checked: checkedSchema,
  /** An earlier point than the archive's end, and whether going there undoes a migration. */
  plan: z.custom<RestorePlan>().optional(),
  holdsMigrations: z.boolean(),
  hasLedger: z.boolean(),
});
export type PromotionOrder = z.infer<typeof orderSchema>;

export const promotionSchema = orderSchema.extend({
  at: z.number(),
  warnings: z.array(z.string()),
  /** A table may have other values than at the primary site. */
  isInexact: z.boolean().optional(),
  /** Why it has not got on since the primary site stopped. It keeps trying. */
  problem: z.string().optional(),
  /** The data with which this site begins. It is stored just before the promotion entry. */
  result: z.object({ lossless: z.boolean(), time: z.number(), migrationsHeld: z.boolean() }).optional(),
  /** Only a failure has a reason. */
  ended: z
    .object({ at: z.number(), reason: z.string().optional(), isOutdated: z.boolean().optional() })
    .optional(),
});
export type StoredPromotion = z.infer<typeof promotionSchema>;

export function isOpen(request: StoredPromotion | undefined): request is StoredPromotion & { ended?: never } {
  return request !== undefined && request.ended === undefined;
}

export type PromotionGoal = Pick<PromotionOrder, 'isForced' | 'plan'>;

/** Returns whether a request does all that a later command asks for. */
export function covers(request: PromotionGoal, { isForced, plan }: PromotionGoal): boolean {
  return (request.isForced || !isForced) && (plan === undefined || isAt(request.plan?.point, plan.point));
}

export type SiteRequest =
  | { readonly kind: 'status' }
  | { readonly kind: 'follow' | 'verify' | 'rehearse' | 'probe' }
  | { readonly kind: 'inspect'; readonly identities: readonly string[] }
  /** Stores the order unless it is stored already, and waits a while for its end. So it can be repeated. */
  | { readonly kind: 'promote'; readonly order: PromotionOrder };

export interface SiteResult {
  readonly status: BackupStatus;
  readonly warnings?: readonly string[];
  readonly promotion?: StoredPromotion | undefined;
  readonly inspection?: Inspection;
  readonly comparison?: SiteComparison;
  readonly rehearsal?: Rehearsal;
}

/** What a replica knows of the primary site. */
export interface Inspection {
  readonly turn: string;
  /** It runs with `backup.site`, so it can be asked to stop. */
  readonly takesRequests: boolean;
  /** Its secrets, unless no key opens them, and those of the user's that have another value here. */
  readonly state: ApplicationState | undefined;
  readonly outdated: UserSecrets;
  /** Its tables that this site cannot have, and its volumes that this site lacks. One sentence each. */
  readonly omitted: readonly string[];
  readonly unknownVolumes: readonly string[];
  /** Its secrets as they are now, and its journal as far as this site has applied it. */
  readonly checked: Checked;
  /** What this site has yet to apply. Until then its journal says nothing about that of the primary site. */
  readonly awaits: 'migrations' | 'restore' | undefined;
  /** A restore has put a hold on the migrations. */
  readonly isHeld: boolean;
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
