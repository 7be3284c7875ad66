/** Requests to a second site, their results, and the texts that describe them. */
export { FORCE } from '../src/site/promotion-steps.ts';
export { hasOnlyCopy } from '../src/site/replica-status.ts';
export {
  isOpen,
  type Inspection,
  type PromotionOrder,
  type Rehearsal,
  type SiteComparison,
  type StoredPromotion,
} from '../src/site/requests.ts';
export {
  describeBlockers,
  describePromotion,
  forcedLoss,
  SESSIONS_STAY,
  siteFacts,
} from '../src/site/site-text.ts';
