/** Owner tables: which instance owns which slot, and why. */
export {
  explainKey,
  remainingDrainTime,
  requireTable,
  routedKey,
  statefulServiceOf,
  type ExplainedInstance,
  type ExplainRequest,
  type Explanation,
} from '../src/explain.ts';
export { movedSlots, NOBODY, ownerOfSlot, slotCounts, type OwnerTable } from '../src/owner-table.ts';
export {
  latestLoss,
  parseHistory,
  parseHistoryText,
  withChange,
  type LostSessions,
  type TableChange,
} from '../src/table-history.ts';
export { kindOf, makeTable } from '../src/tables/make-table.ts';
export { equallyWeighted, type WeightedMember } from '../src/tables/member.ts';
export { splitTable, type SlotSplit } from '../src/version-slots.ts';
export { WARM, warmingMembers } from '../src/warm-up.ts';
