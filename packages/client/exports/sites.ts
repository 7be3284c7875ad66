/** Follows another site, and promotes a replica. */
export { LOSE_SITE_DRILL, runLoseSiteDrill } from '../src/site/drill.ts';
export {
  OutdatedPromotion,
  planPromotion,
  type PlannedPromotion,
  type Promoted,
} from '../src/site/promotion.ts';
export { beginFollowing, compareSite, planFollow, siteReport, type SiteReport } from '../src/site/replica.ts';
